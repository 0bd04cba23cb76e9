"""Follow docs/backups.md for a running StatefulSet, and compare the data of every pod. This needs no Supervisor."""

import shlex
from collections.abc import Iterator

from testbed.controlplane.client import wait_for
from testbed.manual.page import steps
from testbed.manual.reader import CommandError, Reader

PAGE = "backups.md"

_KEYS_PER_SCRIPT = 10_000
_FILL = """for n = ARGV[2], ARGV[3] do
  local parts = {}
  for part = 1, 25 do parts[part] = redis.sha1hex(ARGV[1] .. n .. " " .. part) end
  redis.call("set", ARGV[1] .. n, table.concat(parts))
end
return "written" """
_DIGEST = """local keys, digest = redis.call("keys", "*"), ""
table.sort(keys)
for _, key in ipairs(keys) do digest = redis.sha1hex(digest .. key .. redis.call("get", key)) end
return #keys .. " " .. digest"""


def redis(reader: Reader, pod: str, *words: object) -> str:
    """Send a command to the Redis of a pod, and return its response."""
    client = 'redis-cli ${REDISCLI_AUTH:+-a "$REDISCLI_AUTH"} "$@"'
    return reader.run(
        f"kubectl -n shop exec {pod} -- {shlex.join(['sh', '-c', client, '-', *map(str, words)])} 2>/dev/null"
    )


def fill_redis(reader: Reader, prefix: str, keys: int = 1000) -> str:
    """Write keys of 1,000 bytes that do not compress, and return the digest of all data when each pod has it."""
    [leader] = reader.run("kubectl -n shop get pods -l app=redis,habitat.sh/leader=true -o name").split()
    for first in range(0, keys, _KEYS_PER_SCRIPT):
        response = redis(reader, leader, "eval", _FILL, 0, prefix, first, min(keys, first + _KEYS_PER_SCRIPT) - 1)
        assert response == "written\n", response
    digest = redis(reader, leader, "eval", _DIGEST, 0)
    assert_redis_has(reader, digest)
    return digest


def assert_redis_has(reader: Reader, digest: str) -> None:
    pods = reader.run("kubectl -n shop get pods -l app=redis -o name").split()
    wait_for(
        f"each pod to have the data {digest.strip()}",
        lambda: {redis(reader, pod, "eval", _DIGEST, 0) for pod in pods} == {digest},
        seconds=60,
    )


def damaged_copies(reader: Reader, variable: str) -> Iterator[None]:
    """Let a variable name an empty copy of its file, and then a truncated one."""
    original = reader.variables[variable]
    content = (reader.folder / original).read_bytes()
    for length in (0, len(content) * 9 // 10):
        (reader.folder / "damaged").write_bytes(content[:length])
        reader.variables[variable] = "damaged"
        yield
    reader.variables[variable] = original


def assert_refused(reader: Reader, heading: str, *numbers: int, message: str = "") -> None:
    try:
        output = reader.follow(PAGE, heading, *numbers)
    except CommandError as error:
        if message not in str(error):
            raise
    else:
        raise AssertionError(f'"{heading}" accepts a backup that is damaged or empty\n{output}')


def back_up_nightly(reader: Reader, name: str) -> None:
    """Run the CronJob once, and download its backup."""
    reader.run(*(line for line in steps(PAGE, "Back up every night")[1] if line.startswith(f"name={name} ")))
    reader.follow(PAGE, "Back up every night", 2, 3)
    reader.follow(PAGE, "Download a nightly backup")


def restore_redis(reader: Reader, keys: int, *, nightly: bool) -> None:
    """Take a backup of an empty Redis, and one with keys. Write more keys, and go back to that backup."""
    reader.follow(PAGE, "Back up Redis")
    assert_refused(reader, "Restore Redis", 1, 2, message="the backup has no keys")
    saved = fill_redis(reader, "saved", keys)
    if nightly:
        back_up_nightly(reader, "redis")
    else:
        reader.follow(PAGE, "Back up Redis")
    fill_redis(reader, "later")
    for _ in damaged_copies(reader, "backup"):
        assert_refused(reader, "Restore Redis", 1, 2, message="Redis cannot load the backup")
    reader.follow(PAGE, "Restore Redis", 1, 2)
    reader.follow(PAGE, "Restore a volume", 2, 3, 4, 5, 6)
    assert f"keys={keys}," in reader.follow(PAGE, "Restore Redis", 4)
    assert_redis_has(reader, saved)
    assert ".before-restore" not in reader.follow(PAGE, "Delete the old files")


def restore_volume(reader: Reader) -> None:
    """Back up the StatefulSet db, change its files, restore them, and undo that."""

    def files_after(change: str) -> str:
        listing = "find . -name lost+found -prune -o -name .before-restore -prune -o -type f -exec md5sum {} + | sort"
        script = shlex.quote(f"cd /hab/svc/*/data && {change} && {listing}")
        return reader.run(f"kubectl -n shop exec db-0 -- sh -c {script}")

    saved = files_after("mkdir -p a/b && seq 9999 > 'a/b/two words' && echo 1 > .hidden && echo 1 > ./-f")
    reader.follow(PAGE, "Back up a volume")
    later = files_after("echo 2 > .hidden && echo 2 > later && rm -r a")
    for _ in damaged_copies(reader, "archive"):
        assert_refused(reader, "Restore a volume", 1, 2)
    reader.follow(PAGE, "Restore a volume", 1, 2, 3, 4, 5)
    assert_refused(reader, "Restore a volume", 5, message="File exists")
    reader.follow(PAGE, "Restore a volume", 6)
    assert files_after("true") == saved
    reader.follow(PAGE, "Restore a volume", 3, 4)
    reader.follow(PAGE, "Undo a restore", 2)
    reader.follow(PAGE, "Restore a volume", 6)
    assert files_after("true") == later
