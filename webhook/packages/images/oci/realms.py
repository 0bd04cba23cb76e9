"""Decide whether a token service may receive the credential for a registry."""

from collections.abc import Collection
from urllib.parse import urlsplit

_SECOND_LEVEL_LABELS = frozenset({
    "ac", "asn", "biz", "co", "com", "ed", "edu", "firm", "gen", "go", "gob", "gouv", "gov", "govt", "gr", "gv", "id",
    "in", "ind", "info", "int", "lg", "ltd", "me", "mil", "mod", "ne", "net", "nhs", "nic", "nom", "or", "org", "plc",
    "police", "pp", "re", "res", "sch", "web",
})  # fmt: skip
"""Labels that form a public suffix together with a country code, as in co.uk and com.au."""

_SHARED_DOMAINS = frozenset({
    "amazonaws.com", "appspot.com", "azure.com", "azurecontainerapps.io", "azurecr.io", "azurewebsites.net",
    "cloudapp.net", "cloudfront.net", "ddns.net", "duckdns.org", "dyndns.org", "fly.dev", "github.io", "gitlab.io",
    "herokuapp.com", "jfrog.io", "netlify.app", "ngrok-free.app", "ngrok.app", "ngrok.io", "nip.io", "onrender.com",
    "openshiftapps.com", "pages.dev", "run.app", "sslip.io", "synology.me", "trycloudflare.com", "ts.net", "vercel.app",
    "workers.dev",
})  # fmt: skip
"""Domains of hosting providers, whose subdomains belong to different customers."""


def realm_is_trusted(realm: str, url: str, trusted: Collection[str] = ()) -> bool:
    """Return whether the token service at `realm` may receive the credential for the registry at `url`.

    It must be listed in `trusted`, or share the registry's domain, as auth.docker.io and registry-1.docker.io do.
    """
    try:
        service, registry = urlsplit(realm), urlsplit(url)
    except ValueError:
        return False
    if service.username is not None or not realm.isprintable():
        return False
    if f"{service.scheme}://{service.netloc}" in trusted:
        return True
    host, domain = service.hostname or "", _registrable_domain(registry.hostname or "")
    is_encrypted = service.scheme in ("https", registry.scheme)
    return is_encrypted and (host == domain or host.endswith(f".{domain}"))


def _registrable_domain(host: str) -> str:
    """Return the shortest domain that belongs to the owner of a host."""
    labels = host.split(".")
    if host.replace(".", "").isdigit() or ":" in host or ".".join(labels[-2:]) in _SHARED_DOMAINS:
        return host
    has_second_level_suffix = len(labels) > 2 and len(labels[-1]) == 2 and labels[-2] in _SECOND_LEVEL_LABELS
    return ".".join(labels[-3 if has_second_level_suffix else -2 :])
