"""Order the waiting keys of a work queue, so that no tenant delays the others however many keys it has."""

from collections import Counter, OrderedDict
from collections.abc import Callable, Hashable
from dataclasses import dataclass, field


@dataclass(slots=True)
class _Line[K: Hashable]:
    """The waiting keys of one tenant, in the order of their arrival."""

    urgent: OrderedDict[K, None] = field(default_factory=OrderedDict)
    ordinary: OrderedDict[K, None] = field(default_factory=OrderedDict)

    def __len__(self) -> int:
        return len(self.urgent) + len(self.ordinary)


class Turns[K: Hashable]:
    """Serves tenants in rotation, each with at most `limit` workers at a time. It is not thread-safe."""

    def __init__(self, tenant_of: Callable[[K], Hashable], limit: float) -> None:
        self._tenant_of, self._limit = tenant_of, limit
        self._lines: OrderedDict[Hashable, _Line[K]] = OrderedDict()
        self._running: Counter[Hashable] = Counter()

    def __len__(self) -> int:
        return sum(map(len, self._lines.values()))

    def put(self, key: K, *, is_urgent: bool) -> None:
        """Add a key, or make a waiting one urgent.

        Urgent keys precede the other keys of their tenant. Only the first of them also moves the tenant to the front,
        so a tenant gains nothing from having many.
        """
        tenant = self._tenant_of(key)
        line = self._lines.setdefault(tenant, _Line())
        if not is_urgent:
            line.ordinary[key] = None
            return
        if not line.urgent:
            self._lines.move_to_end(tenant, last=False)
        line.ordinary.pop(key, None)
        line.urgent[key] = None

    def begin(self) -> K | None:
        """Remove and return the key whose turn it is, or None if no key may run. The key must be passed to `end`."""
        for tenant, line in self._lines.items():
            if self._running[tenant] < self._limit:
                key, _ = (line.urgent or line.ordinary).popitem(last=False)
                self._running[tenant] += 1
                if line:
                    self._lines.move_to_end(tenant)
                else:
                    del self._lines[tenant]
                return key
        return None

    def end(self, key: K) -> None:
        tenant = self._tenant_of(key)
        self._running[tenant] -= 1
        if not self._running[tenant]:
            del self._running[tenant]
