"""Small tests that say why each condition of webhook/rings/binds is needed. See testbed/rings/conditions."""
