"""Build Habitat packages from the Supervisor's programs and from Debian's."""

import re
import shutil
import subprocess
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from testbed.controlplane.cache import content_key, make_once
from testbed.samples import harts
from testbed.samples.harts import BUSYBOX, GLIBC, Origins

SUPERVISOR_PROGRAMS = {"hab": "hab", "hab-sup": "hab-sup", "hab-launcher": "hab-launch"}
"""The program of each package of the Supervisor."""
RELEASE = "20260101000000"
HTTP_PORT, REDIS_PORT, POSTGRESQL_PORT = 8080, 6379, 5432
SLOW_SECONDS, CRASH_SECONDS = 8, 4

_LIBRARIES = f"/hab/pkgs/{GLIBC}/lib"
_HTTPD = "/bin/httpd -f -p {{cfg.port}} -h {{pkg.path}}/www"

# Like most public packages, these have no hook except `run`.
_WEB_HOOKS = {
    "healthy": f"exec {_HTTPD}",
    "slow": f"sleep {SLOW_SECONDS}\nexec {_HTTPD}",
    "exits": "echo 'cannot start'\nexit 1",
    "exits-later": f"sleep {CRASH_SECONDS}\necho 'cannot start'\nexit 1",
    "listens-and-exits": f"{_HTTPD} &\nsleep {CRASH_SECONDS}\nkill $!\necho 'cannot continue'\nexit 1",
    "hangs": "exec sleep 86400",
}
_SCHEDULER_RUN = "{{#if svc.me.leader}}\nexec " + _HTTPD + "\n{{/if}}\nexec sleep 86400"
WEB = {name: f"acme/web/1.{minor}.0/{RELEASE}" for minor, name in enumerate(_WEB_HOOKS)}
REDIS = f"acme/redis/7.0.0/{RELEASE}"
RECONFIGURING_REDIS = f"acme/redis/7.0.1/{RELEASE}"
"""The same with a `reconfigure` hook, so that a new leader restarts no member."""
PUBLIC_REDIS = f"core/redis/7.0.0/{RELEASE}"
PLANS = Path(__file__).with_name("plans")
"""Stand-ins for the files of public plans, with the same names of settings."""
REDIS_DEFAULTS = f"port = {REDIS_PORT}\nsnapshots = true\nfenced = false\n"
NO_SNAPSHOTS, FENCED = "snapshots = false", "fenced = true"
"""Settings for `--config`. A fenced Redis accepts writes only while it leads and the election is finished."""
REDIS_SNAPSHOT = "/hab/svc/redis/data/dump.rdb"
POSTGRESQL = f"core/postgresql15/15.0/{RELEASE}"
"""It has the name of a public plan, so `new` replaces its hooks."""
BINDING_WEB = f"acme/shop/1.0.0/{RELEASE}"
"""It binds to PostgreSQL, and serves the password that it has received."""
PROXIES = {form: f"acme/proxy/1.{n}.0/{RELEASE}" for n, form in enumerate(("first", "members", "leader"))}
"""HAProxy in front of the bind `backend`, for each way in which a template can read a bind. It does not reload."""
GREETER, RECONFIGURING_GREETER = (f"acme/greeter/1.{n}.0/{RELEASE}" for n in range(2))
"""HAProxy, which responds with its setting `greeting`, or with its file `page`. The second package reloads."""
BINDING_GREETER = f"acme/greeter/1.2.0/{RELEASE}"
"""It does not start without the bind `backend`."""
COPYING_GREETER = f"acme/greeter/1.3.0/{RELEASE}"
"""Its `init` hook copies the configuration, and takes three seconds. It has a `file-updated` hook."""
SLOW_GREETERS = {
    hooks: f"acme/greeter/2.{n}.0/{RELEASE}"
    for n, hooks in enumerate(("plain", "copies", "reconfigure", "copies-reconfigure", "copies-twice", "template"))
}
"""Their `init` hook takes twelve seconds, and may copy the configuration. The `reconfigure` hook of `copies-twice`
copies it again and reloads it. Those of the others cannot reload the greeting. `template` copies the configuration, has
such a hook, and has the greeting in the template of `init`."""
SCHEDULER = f"acme/scheduler/1.0.0/{RELEASE}"
"""Only its leader runs a web server. Its followers are passive."""
REPORT = f"acme/report/1.0.0/{RELEASE}"
"""It binds to PostgreSQL with a password, and runs a query for each request to REPORT_PATH."""
CACHING_WEB = f"acme/cart/1.0.0/{RELEASE}"
"""It binds to Redis, has the setting `redis.password`, and writes a key for each request to REPORT_PATH."""
REPORT_PATH = "/cgi-bin/query"
POSTGRESQL_FOLDER = Path("/usr/lib/postgresql/15")
_POSTGRESQL_PROGRAMS = ("postgres", "initdb", "pg_ctl", "psql", "pg_basebackup", "pg_rewind")
_POSTGRESQL_PROGRAMS += ("pg_controldata", "pg_waldump", "pg_dump", "pg_dumpall")
_POSTGRESQL_EXPORTS = "port=port\nsuperuser_name=superuser.name\nsuperuser_password=superuser.password"
_POSTGRESQL_MODULES = ("plpgsql", "dict_snowball", "libpqwalreceiver")

# The Supervisor renders templates during an open election, but runs no hook (sup/src/manager/service.rs, `tick`). So
# the run hook watches a rendered file, which has the number of replicas that a write needs. No group has 99.
_REDIS_RUN = """\
{{#if cfg.fenced}}
while kill -0 $$ 2>/dev/null; do
  read -r wanted < {{pkg.svc_config_path}}/min-replicas
  if [ "$wanted" != "$applied" ] && {{pkg.path}}/bin/redis-cli config set min-replicas-to-write "$wanted" | grep -q OK
  then applied=$wanted; fi
  sleep 0.2
done &
{{/if}}
exec {{pkg.path}}/bin/redis-server {{pkg.svc_config_path}}/redis.conf"""
_MIN_REPLICAS = """\
{{#if cfg.fenced}}{{#if svc.me.leader}}{{#if svc.election_is_finished}}0{{else}}99{{/if}}{{else}}99{{/if}}{{/if}}
"""

# It neither checks its servers nor tries again, so that each mistake in a bind shows as a failed request.
_PROXY_CONFIG = """\
global
  maxconn 256
  nbthread 1
defaults
  mode http
  retries 0
  timeout connect 1s
  timeout client 5s
  timeout server 5s
listen proxy
  bind :{{cfg.port}}
"""
_PROXY_SERVERS = {
    "first": "  server first {{bind.backend.first.sys.ip}}:{{bind.backend.first.cfg.port}}\n",
    "members": "{{#each bind.backend.members as |m|}}\n  server s{{@index}} {{m.sys.ip}}:{{m.cfg.port}}\n{{/each}}\n",
    "leader": "  server leader {{bind.backend.leader.sys.ip}}:{{bind.backend.leader.cfg.port}}\n",
}

_GREETER_CONFIG = """\
global
  maxconn 256
  nbthread 1
listen greeter
  mode http
  timeout connect 1s
  timeout client {{cfg.timeout}}
  timeout server 5s
  bind :{{cfg.port}}
{{#if cfg.greeting}}
  http-request return status 200 content-type text/plain string "{{cfg.greeting}}"
{{else}}
  http-request return status 200 content-type text/plain file {{pkg.svc_files_path}}/page
{{/if}}
"""
_COPYING_HOOKS = {
    "hooks/init": """#!/bin/sh
{{#if cfg.awaits_file}}
until [ -e {{pkg.svc_files_path}}/page ]; do sleep 1; done
{{/if}}
cp {{pkg.svc_config_path}}/haproxy.conf {{pkg.svc_var_path}}
sleep 3
""",
    "hooks/file-updated": "#!/bin/sh\necho file-updated has run\n",
}
_COPY_CONFIG = "cp {{pkg.svc_config_path}}/haproxy.conf {{pkg.svc_var_path}}\n"
_GREETER_RECONFIGURE = "#!/bin/sh\nkill -USR2 $(cat {{pkg.svc_pid_file}})\n"

_REPORT_QUERY = """\
#!/bin/sh
export PGPASSWORD='{{bind.database.first.cfg.superuser_password}}' PGCONNECT_TIMEOUT=2
{{pkg.path}}/bin/psql -h {{bind.database.first.sys.ip}} -p {{bind.database.first.cfg.port}} \\
  -U {{bind.database.first.cfg.superuser_name}} -d postgres -Atc 'select pg_is_in_recovery()' 2>&1 | /bin/grep -qx f ||
  printf 'Status: 503 Unavailable\\r\\n'
printf 'Content-Type: text/plain\\r\\n\\r\\n'
"""
_CACHE_QUERY = """\
#!/bin/sh
REDISCLI_AUTH='{{cfg.redis.password}}' {{pkg.path}}/bin/redis-cli -h {{bind.cache.first.sys.ip}} \\
  -p {{bind.cache.first.cfg.port}} set key value 2>&1 | /bin/grep -qx OK || printf 'Status: 503 Unavailable\\r\\n'
printf 'Content-Type: text/plain\\r\\n\\r\\n'
"""
_REPORT_RUN = """\
/bin/mkdir -p {{pkg.svc_var_path}}/cgi-bin
/bin/cp {{pkg.svc_config_path}}/query {{pkg.svc_var_path}}/cgi-bin/query
/bin/chmod +x {{pkg.svc_var_path}}/cgi-bin/query
exec /bin/httpd -f -p {{cfg.port}} -h {{pkg.svc_var_path}}"""

_RECONFIGURE = """\
#!/bin/sh
{{#if svc.me.follower}}
exec {{pkg.path}}/bin/redis-cli replicaof {{svc.leader.sys.ip}} {{svc.leader.cfg.port}}
{{/if}}
exec {{pkg.path}}/bin/redis-cli replicaof no one
"""

_REDIS_CONFIG = """\
port {{cfg.port}}
protected-mode no
dir {{pkg.svc_data_path}}
{{#if cfg.snapshots}}
repl-diskless-sync no
{{else}}
save ""
repl-diskless-sync yes
repl-diskless-sync-delay 0
repl-diskless-load swapdb
{{/if}}
{{#if cfg.copy_delay}}
repl-diskless-sync yes
repl-diskless-sync-delay {{cfg.copy_delay}}
{{/if}}
{{#if cfg.maxclients}}
maxclients {{cfg.maxclients}}
{{/if}}
{{#if cfg.fenced}}
min-replicas-to-write 99
{{/if}}
{{#if svc.me.follower}}
slaveof {{svc.leader.sys.ip}} {{svc.leader.cfg.port}}
{{/if}}
"""


@dataclass(frozen=True, slots=True)
class Packages:
    """A folder of signed packages, the version of the Supervisor among them, and the folder of its programs."""

    folder: Path
    version: str
    programs: Path = Path()

    @property
    def generation(self) -> str:
        """Return the value for `habitat-webhook image --supervisor`."""
        return "1.6" if self.version.startswith("1.") else "2"

    @property
    def origin(self) -> str:
        return "core" if self.generation == "1.6" else "chef"


def packages(supervisor: Path) -> Packages:
    """Return the packages for the Supervisor in a folder. They are cached until a program or this file changes."""
    programs = {name: supervisor / name for name in SUPERVISOR_PROGRAMS.values()}
    programs |= {name: Path(shutil.which(name) or name) for name in ("redis-server", "redis-cli", "busybox", "haproxy")}
    programs["psql"] = POSTGRESQL_FOLDER / "bin/psql"
    version = _output(programs["hab-sup"], "--version").split()[1].partition("/")[0]
    sources = [Path(__file__), Path(harts.__file__), *sorted(file for file in PLANS.rglob("*") if file.is_file())]
    key = content_key([], [*programs.values(), POSTGRESQL_FOLDER / "bin/postgres", *sources])
    folder = make_once(f"services-{key}", lambda new: _build(new, programs, version), label="building packages")
    return Packages(folder, version, supervisor)


def _build(folder: Path, programs: Mapping[str, Path], version: str) -> None:
    folder.mkdir(exist_ok=True)
    origins = Origins(folder)
    libraries = {library.name: library for program in programs.values() for library in _libraries(program)}
    applets = {f"bin/{name}": "-> busybox" for name in _output(programs["busybox"], "--list").split()}

    def relocated(*names: str) -> dict[str, bytes]:
        return {f"bin/{name}": _relocated(programs[name], folder / name) for name in names}

    real_files: dict[str, harts.Files] = {
        "glibc": {f"lib/{name}": library.read_bytes() for name, library in libraries.items()},
        "busybox-static": applets | {"bin/busybox": programs["busybox"].read_bytes()},
        **{name: relocated(program) for name, program in SUPERVISOR_PROGRAMS.items()},
    }
    harts.supervisor(origins, Packages(folder, version).origin, replaced=real_files, version=version)
    for name, hook in _WEB_HOOKS.items():
        _service(origins, WEB[name], HTTP_PORT, hook, {"www/index.html": f"{name}\n"}, BINDS_OPTIONAL="cache=port")
    _service(origins, SCHEDULER, HTTP_PORT, _SCHEDULER_RUN, {"www/index.html": "leader\n"})
    redis: dict[str, str | bytes] = {**relocated("redis-server", "redis-cli"), "config/redis.conf": _REDIS_CONFIG}
    redis |= {"config/min-replicas": _MIN_REPLICAS, "default.toml": REDIS_DEFAULTS}
    _service(origins, REDIS, REDIS_PORT, _REDIS_RUN, redis)
    _service(origins, RECONFIGURING_REDIS, REDIS_PORT, _REDIS_RUN, redis | {"hooks/reconfigure": _RECONFIGURE})
    run = "exec redis-server {{pkg.svc_config_path}}/redis.config"
    public = {**relocated("redis-server", "redis-cli"), "bin/redis-check-rdb": "-> redis-server", **plan_files("redis")}
    _service(origins, PUBLIC_REDIS, REDIS_PORT, run, public)
    postgresql = _postgresql_files(folder) | plan_files("postgresql")
    _service(origins, POSTGRESQL, POSTGRESQL_PORT, "exit 1", postgresql, EXPORTS=_POSTGRESQL_EXPORTS)
    page = {"config/index.html": "{{bind.database.first.cfg.superuser_password}}"}
    run = "exec /bin/httpd -f -p {{cfg.port}} -h {{pkg.svc_config_path}}"
    _service(origins, BINDING_WEB, HTTP_PORT, run, page, BINDS="database=port superuser_name superuser_password")
    query = {**relocated("psql"), "config/query": _REPORT_QUERY}
    _service(origins, REPORT, HTTP_PORT, _REPORT_RUN, query, BINDS="database=port superuser_name superuser_password")
    query = {**relocated("redis-cli"), "config/query": _CACHE_QUERY}
    query["default.toml"] = f'port = {HTTP_PORT}\nredis.password = ""\n'
    _service(origins, CACHING_WEB, HTTP_PORT, _REPORT_RUN, query, BINDS="cache=port")
    haproxy, run = relocated("haproxy"), "exec {{pkg.path}}/bin/haproxy -db -f {{pkg.svc_config_path}}/haproxy.conf"
    for form, ident in PROXIES.items():
        files = {**haproxy, "config/haproxy.conf": _PROXY_CONFIG + _PROXY_SERVERS[form]}
        _service(origins, ident, HTTP_PORT, run, files, BINDS="backend=port")
    defaults = f'port = {HTTP_PORT}\ntimeout = "5s"\ngreeting = ""\n'
    greeter = {**haproxy, "config/haproxy.conf": _GREETER_CONFIG, "default.toml": defaults}
    _service(origins, GREETER, HTTP_PORT, run, greeter)
    _service(origins, COPYING_GREETER, HTTP_PORT, run.replace("config_path", "var_path"), greeter | _COPYING_HOOKS)
    _service(origins, BINDING_GREETER, HTTP_PORT, run, greeter, BINDS="backend=port")
    _service(
        origins, RECONFIGURING_GREETER, HTTP_PORT, f"{run} -W", greeter | {"hooks/reconfigure": _GREETER_RECONFIGURE}
    )
    for name, ident in SLOW_GREETERS.items():
        copy = "" if name in ("plain", "reconfigure") else _COPY_CONFIG
        greeting = "echo '{{cfg.greeting}}'\n" if name == "template" else ""
        hooks = {"hooks/init": f"#!/bin/sh\n{greeting}{copy}sleep 12\n"}
        command = run.replace("config_path", "var_path") if copy else run
        if "reconfigure" in name or greeting:
            hooks["hooks/reconfigure"] = "#!/bin/sh\n"
        elif name == "copies-twice":
            hooks["hooks/reconfigure"], command = _GREETER_RECONFIGURE.replace("kill", f"{copy}kill"), f"{command} -W"
        _service(origins, ident, HTTP_PORT, command, greeter | hooks)


def plan_files(name: str) -> dict[str, str]:
    return {
        str(file.relative_to(PLANS / name)): file.read_text() for file in (PLANS / name).rglob("*") if file.is_file()
    }


def _postgresql_files(scratch: Path) -> dict[str, str | bytes]:
    """Keep Debian's layout below /usr, because the programs find their other files relative to themselves."""
    shared = Path("/usr/share/postgresql", POSTGRESQL_FOLDER.name)
    copied = [file for file in shared.rglob("*") if file.is_file() and "man" not in file.parts]
    copied += [POSTGRESQL_FOLDER / "lib" / f"{name}.so" for name in _POSTGRESQL_MODULES]
    files: dict[str, str | bytes] = {str(file.relative_to("/usr")): file.read_bytes() for file in copied}
    for program in (POSTGRESQL_FOLDER / "bin" / name for name in _POSTGRESQL_PROGRAMS):
        path = str(program.relative_to("/usr"))
        files[path] = _relocated(program, scratch / program.name, f"{_LIBRARIES}:/hab/pkgs/{POSTGRESQL}/lib")
        files[f"bin/{program.name}"] = f"-> ../{path}"
        files |= {f"lib/{library.name}": library.read_bytes() for library in _libraries(program)}
    return files


def _service(
    origins: Origins, ident: str, port: int, run: str, files: Mapping[str, str | bytes], **metadata: str
) -> None:
    content = {"hooks/run": f"#!/bin/sh\nexec 2>&1\n{run}\n", "default.toml": f"port = {port}\n", **files}
    dependencies = (GLIBC,) if ident == PUBLIC_REDIS else (GLIBC, BUSYBOX)  # The public plan has only the first.
    origins.package(ident, content, *dependencies, **{"EXPOSES": str(port), "EXPORTS": "port=port", **metadata})


def _libraries(program: Path) -> list[Path]:
    """Return the shared libraries that a program loads, including its interpreter. A static program has none."""
    listed = subprocess.run(["ldd", program], capture_output=True, text=True).stdout
    return [Path(path) for path in re.findall(r"(/\S+) \(0x", listed)]


def _relocated(program: Path, copy: Path, search_path: str = _LIBRARIES) -> bytes:
    """Return a program that loads its libraries from their package, as the programs of Habitat packages do."""
    interpreter = next((library.name for library in _libraries(program) if library.name.startswith("ld-")), None)
    if interpreter is None:
        return program.read_bytes()
    shutil.copyfile(program, copy)
    _output("patchelf", "--set-interpreter", f"{_LIBRARIES}/{interpreter}", copy)
    # Unlike RUNPATH, RPATH also applies to the libraries that libraries load.
    _output("patchelf", "--force-rpath", "--set-rpath", search_path, copy)
    content = copy.read_bytes()
    copy.unlink()
    return content


def _output(*command: str | Path) -> str:
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout
