"""Model what a service gets of its group's rumors (testbed/supervisor.md#applied-configuration)."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from testbed.supervisor.running.gossip import AppliedEntry


@dataclass(slots=True)
class AppliedCensus:
    """The configuration and the files in the census, and the files on the disk. The model has no keys to decrypt."""

    group: str
    entries: Mapping[str, AppliedEntry] = field(default_factory=dict)
    files: dict[str, bytes] = field(default_factory=dict)
    _before: Mapping[str, AppliedEntry] = field(default_factory=dict)

    def update(self, entries: Mapping[str, AppliedEntry]) -> None:
        self._before, self.entries = self.entries, entries

    @property
    def config(self) -> str:
        entry = self.entries.get(self.group)
        return entry.content.decode() if entry and not entry.encrypted else ""

    def write_files(self, *, only_changed: bool) -> bool:
        """Write all files when the service is loaded, and later only those that the last update has changed.

        Return whether a file on the disk has changed.
        """
        before = dict(self.files)
        for name, entry in self.entries.items():
            is_due = not only_changed or entry is not self._before.get(name)
            if is_due and entry.group == self.group and entry.file and not entry.encrypted:
                self.files[entry.file] = entry.content
        return self.files != before
