"""Renew the CA and the webhook's certificate, and update the caBundles."""
