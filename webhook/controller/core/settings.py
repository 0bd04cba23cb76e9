"""Declare the settings that the core uses. `../settings.py` adds all others."""

from dataclasses import dataclass

from webhook.common.names.rings import shared_rings
from webhook.common.runtime.settings import SettingError, namespace_list, setting


@dataclass(frozen=True, slots=True)
class CoreSettings:
    watch_namespaces: str = setting(
        "", "Namespaces to which the controller is limited, separated by commas. Default: all namespaces."
    )
    shared_rings: str = setting(
        "",
        "Rings that pods in other namespaces may join, as a comma-separated list of name.namespace. To admit only some "
        "namespaces, write name.namespace:guest for each of them.",
    )
    ring_keys_secret: str = setting(
        "habitat-webhook-ring-keys",
        "Secret from which all ring keys are derived, in the namespace of the Lease. Created if it does not exist.",
    )
    adopt_keys: str = setting(
        "default",
        "Comma-separated names of rings whose existing keys the controller may read if they are not derived from "
        "--ring-keys-secret. Requires permission to read the Secrets habitat-ring-NAME-key. Unless the list is "
        "empty, the controller also keeps copies of the keys of rings that no pod names.",
    )
    keyless_rings: str = setting(
        "habitat-webhook-keyless-rings",
        "ConfigMap that lists the rings that run without a key. It must exist in the namespace of the Lease.",
    )
    ring_linger: float = setting(
        300.0,
        "Seconds after which the Service of an empty ring is deleted, if pods have named it and it has no managed key. "
        "A service group's own ring is deleted with its Secrets, after 72 times as long.",
    )
    resync: float = setting(600.0, "Seconds after which every ring is reconciled, even if nothing has changed.")
    key_check: float = setting(
        60.0,
        "Seconds between two checks that a ring's managed key still exists. Less often with hundreds of rings.",
    )
    workers: int = setting(16, "Maximum number of concurrent writes to the pods of one ring.")

    def watched(self) -> frozenset[str]:
        """Return the namespaces to which the controller is limited, or none without a limit. Raises SettingError."""
        return namespace_list(self.watch_namespaces, "--watch-namespaces")

    def shared(self) -> frozenset[str]:
        """Return the shared rings, without those whose own namespace is not watched. Raises SettingError."""
        try:
            rings = shared_rings(self.shared_rings)
        except ValueError as error:
            raise SettingError(f"--shared-rings: {error}") from None
        watched = self.watched()
        return frozenset(ring for ring in rings if not watched or ring.partition(":")[0].partition(".")[2] in watched)

    def adopted(self) -> frozenset[str]:
        """Return the names of the rings whose keys may be read."""
        return frozenset(self.adopt_keys.replace(",", " ").split())
