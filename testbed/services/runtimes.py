"""Build a package with Debian's nginx, Ruby, JVM, and PHP-FPM. Its setting `program` says which of them serves."""

import shutil
import subprocess
import tempfile
from pathlib import Path

from testbed.controlplane.cache import content_key, make_once
from testbed.image.base import shared_libraries
from testbed.node import comparison
from testbed.node.machine import NodeError
from testbed.samples.harts import BUSYBOX, Origins
from testbed.services.packages import PLANS, RELEASE, plan_files

RESPONSES = {"nginx": b"nginx", "ruby": b"ruby /tmp", "jvm": b"jvm /tmp", "php": b"php /tmp"}
"""What each program serves."""
PLAIN, WITH_INSTALL_HOOK = (f"runtimes/web/1.{minor}.0/{RELEASE}" for minor in range(2))

_PROGRAMS = f"runtimes/programs/1.0.0/{RELEASE}"
_HOME = f"/hab/pkgs/{_PROGRAMS}"
_JDK = Path("/usr/lib/jvm/default-java/bin")
_DEBIAN_PACKAGES = "nginx-light ruby php-fpm default-jdk-headless"
_FASTCGI = """fastcgi_pass unix:/hab/svc/web/var/php-fpm.sock; fastcgi_param REQUEST_METHOD GET;
    fastcgi_param SCRIPT_FILENAME /hab/svc/web/config/index.php;"""

_RUN = f"""\
#!/bin/sh
exec 2>&1
{comparison.OBSERVE}
export LD_LIBRARY_PATH={_HOME}/lib RUBYLIB={_HOME}/ruby
cd $svc/config
case {{{{cfg.program}}}} in
  nginx) exec nginx -e stderr -c $PWD/nginx.conf ;;
  ruby) exec ruby --disable-gems server.rb ;;
  jvm) exec {_HOME}/jvm/bin/java -Xmx32m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp {_HOME}/jvm Server ;;
  php) php-fpm -n -F -y php-fpm.conf & exec nginx -e stderr -c $PWD/nginx-php.conf ;;
esac
"""


def packages() -> Path:
    """Return a cached folder with the packages and their key. Raises NodeError if a program is missing."""
    found = {"nginx": shutil.which("nginx"), "ruby": shutil.which("ruby"), "jlink": shutil.which(_JDK / "jlink")}
    found["php-fpm"] = next(map(str, Path("/usr/sbin").glob("php-fpm*")), None)
    programs = {name: Path(path) for name, path in found.items() if path}
    if len(programs) < len(found):
        raise NodeError(f"programs are missing: apt-get install {_DEBIAN_PACKAGES}")
    key = content_key([_RUN, comparison.NGINX_CONFIG, *plan_files("runtimes").values()], [*programs.values()])
    return make_once(f"runtimes-{key}", lambda folder: _build(folder, programs), label="building the runtimes")


def _build(folder: Path, programs: dict[str, Path]) -> None:
    origins, files = Origins(folder), plan_files("runtimes")
    with tempfile.TemporaryDirectory() as scratch:
        origins.package(_PROGRAMS, _program_files(Path(scratch), programs))
    del files["Server.java"]
    files |= {"hooks/run": _RUN, "default.toml": 'program = "nginx"\n', "config/nginx.conf": comparison.NGINX_CONFIG}
    proxy = "proxy_pass http://unix:/hab/svc/web/var/nginx.sock;"
    files["config/nginx-php.conf"] = comparison.NGINX_CONFIG.replace(proxy, _FASTCGI)
    path = f"{_HOME}/bin:/hab/pkgs/{BUSYBOX}/bin"
    metadata = {"RUNTIME_PATH": path, "RUNTIME_ENVIRONMENT": f"PATH={path}"}
    origins.package(WITH_INSTALL_HOOK, files, _PROGRAMS, BUSYBOX, **metadata)
    del files["hooks/install"]
    origins.package(PLAIN, files, _PROGRAMS, BUSYBOX, **metadata)


def _program_files(root: Path, programs: dict[str, Path]) -> dict[str, bytes]:
    """Return the programs, with the loader and the libraries that they need."""

    def run(*command: str | Path) -> str:
        return subprocess.run(command, capture_output=True, text=True, check=True).stdout

    run(programs["jlink"], "--add-modules=jdk.httpserver", "--no-header-files", "--output", root / "jvm")
    run(_JDK / "javac", "-d", root / "jvm", PLANS / "runtimes/Server.java")
    for folder in run("ruby", "-e", 'puts RbConfig::CONFIG.values_at("rubylibdir", "rubyarchdir")').split():
        shutil.copytree(folder, root / "ruby", dirs_exist_ok=True, ignore_dangling_symlinks=True)
    (root / "bin").mkdir()
    executables = [Path(shutil.copy(programs[name], root / "bin" / name)) for name in ("nginx", "ruby", "php-fpm")]
    executables.append(root / "jvm/bin/java")
    needed = shared_libraries([*executables, root / "jvm/lib/server/libjvm.so"]).values()
    libraries = {f"lib/{file.name}": file for file in needed if not file.is_relative_to(root)}
    loader = next(name for name in libraries if name.startswith("lib/ld-"))
    for executable in executables:
        run("patchelf", "--set-interpreter", f"{_HOME}/{loader}", executable)
    copies = {str(file.relative_to(root)): file for file in root.rglob("*") if file.is_file()}
    return {name: file.read_bytes() for name, file in (copies | libraries).items()}
