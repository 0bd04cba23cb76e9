"""Give PostgreSQL a password of one's own, and connect a package to Redis, as the pages of these services say."""

import re

import yaml

from testbed.manual.page import commands, passage
from testbed.manual.reader import Reader
from testbed.services import consumers
from testbed.services.packages import CACHING_WEB, POSTGRESQL, REPORT_PATH
from testbed.services.procedures.setting import procedure, start_redis
from testbed.services.scenario import Run
from testbed.services.workload import until

_PASSWORD = "my own $ecret"


def _own_password(run: Run, reader: Reader) -> None:
    run.product.image(POSTGRESQL)
    (reader.folder / "password.txt").write_text(f"{_PASSWORD}\n")  # An editor adds the line break.
    reader.follow("postgresql.md", "Use your own password")
    new, wait = commands("postgresql.md")["Create the group"]
    reader.run(new.replace(" | ", " --secret database-login | "), wait)
    psql = "psql -w -h postgresql15-leader -U admin -d postgres -c 'CREATE SCHEMA IF NOT EXISTS kept'"

    def writes(password: str) -> bool:
        line = f"kubectl -n shop exec postgresql15-0 -c postgresql15 -- env PGPASSWORD='{password}' {psql} || true"
        return "CREATE SCHEMA" in reader.run(line)

    until("a commit with the password", lambda: writes(_PASSWORD), 60, 1)
    assert not writes("admin")


def _bind_to_redis(run: Run, reader: Reader) -> None:
    start_redis(run)
    [example] = re.findall(r"```yaml\n(.*?)```", passage("redis.md", "connect-a-client"), re.DOTALL)
    template, web = yaml.safe_load(example), run.new(CACHING_WEB, "--name=web")
    web.annotations.update(template["metadata"]["annotations"])
    web.container.update(*template["spec"]["containers"])
    web.start()
    until("a write through the bind", lambda: consumers.serves(web.address(), REPORT_PATH), 60, 1)
    reader.run("habitat-webhook switchover statefulset/redis -n shop")
    until("a write to the new leader", lambda: consumers.serves(web.address(), REPORT_PATH), 60, 1)


SCENARIOS = [procedure("postgresql/own-password", _own_password), procedure("redis/bind", _bind_to_redis)]
