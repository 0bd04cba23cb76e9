"""Find out whether a service stays up after its configuration has changed.

Readiness does not show that, because a service in a crash loop is Ready every few seconds. The Supervisor reports the
configuration that it has loaded, the process of the service, and its last crash (testbed/supervisor.md#services).
"""

from dataclasses import dataclass
from enum import Enum

from webhook.rings.gossip.reported import Crashes, SupervisorIdentity

_DELIVERY_SECONDS = 10.0
"""A Supervisor loads a change after about two seconds. If it has not after this long, no setting has changed."""

_RELOAD_SECONDS, _RESTART_SECONDS = 2.0, 5.0
"""A service has to stay up for this long after its hook has reloaded it, or after it has restarted."""

_CHECK_SECONDS = 1.0
_MAX_SECONDS = 60.0
"""The frequent checks of a service that stays down end after this long."""


class Outcome(Enum):
    """What a change of its configuration has done to a service."""

    PENDING = "pending"
    UP = "up"
    CRASHED = "crashed"


@dataclass(slots=True)
class Reconfiguration:
    """Follows one service from the time when its pod has got another generation of its configuration."""

    began_at: float
    digest: int | None
    """The digest of the service's configuration before the change."""
    pid: int | None
    earlier_crashes: Crashes | None
    """What the Supervisor had reported when it loaded the change. No times are compared, because clocks differ."""
    outcome: Outcome = Outcome.PENDING
    _is_loaded: bool = False
    _up_at: float = 0.0
    """When the service has been up for long enough, unless its process changes."""

    @classmethod
    def begin(cls, before: SupervisorIdentity, now: float) -> Reconfiguration:
        return cls(now, before.service.digest if before.service else None, _pid(before), before.crashes)

    def record(self, identity: SupervisorIdentity, now: float) -> None:
        """Update the outcome. Crashes before the Supervisor has loaded the change belong to the old configuration."""
        if identity.service and identity.service.digest != self.digest:
            self.digest, self.earlier_crashes, self._is_loaded = identity.service.digest, identity.crashes, True
            self._up_at = max(self._up_at, now + _RELOAD_SECONDS)
        if identity.process and (_pid(identity) is None or _pid(identity) != self.pid):
            self.pid, self._up_at = _pid(identity), now + _RESTART_SECONDS
        if not self._is_loaded and now - self.began_at < _DELIVERY_SECONDS:
            return
        if identity.crashes not in (None, self.earlier_crashes):
            self.outcome = Outcome.CRASHED
        else:
            self.outcome = Outcome.UP if now >= self._up_at else Outcome.PENDING

    def next_check(self, checked_at: float) -> float | None:
        """Return when to read the service's state again, or None if the usual checks are enough."""
        is_open = self.outcome is Outcome.PENDING and (self.pid or checked_at - self.began_at < _MAX_SECONDS)
        return checked_at + _CHECK_SECONDS if is_open else None


def _pid(identity: SupervisorIdentity) -> int | None:
    return identity.process.pid if identity.process else None
