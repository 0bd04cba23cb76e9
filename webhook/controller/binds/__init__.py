"""Watch the Services that pods bind to. `webhook.rings.binds` plans the messages that deliver a bind."""
