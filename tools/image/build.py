"""Build the image that the Dockerfile describes, without running a container."""

import sysconfig
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from tools.image import dockerfile
from tools.image.application import assemble_application, write_layer
from tools.image.base import ImageBuildError, ImageSource, Platform, environment_of, host_platform, read_image
from tools.image.dockerfile import Instruction
from tools.image.interpreter import Interpreter
from tools.image.settings import Settings
from webhook.packages.images.oci.image import Image

ROOT = Path(__file__).resolve().parents[2]
DOCKERFILE = ROOT / "Dockerfile"


def build_image(
    source: ImageSource, platform: Platform, folder: Path, *, version: str, revision: str, tree: Path = ROOT
) -> Image:
    """Build the image of a source tree on the base image from `source`.

    The Python of the base image compiles the modules, so `source` must also have the image for this machine's platform.
    The layers are written to `folder`, which must exist for as long as the image is used.

    Raises ImageBuildError, RegistryError, and OSError.
    """
    build_stage, final_stage = dockerfile.read(tree / DOCKERFILE.name).stages
    host = host_platform()
    base = read_image(source, platform, folder)
    python = Interpreter(base if platform == host else read_image(source, host, folder), host, folder / "root")
    if python.version != (required := sysconfig.get_python_version()):
        raise ImageBuildError(f"the base image has Python {python.version}; choose a BASE with Python {required}")
    app = assemble_application(tree, build_stage, python, platform, revision, folder)
    if platform == host:
        run_smoke_tests(final_stage.all("RUN"), python, app)
    config = _image_config(base, final_stage.instructions, {"VERSION": version, "REVISION": revision})
    return Image([*base.layers, write_layer(app, folder / "app.tar")], config)


def run_smoke_tests(steps: Sequence[Instruction], python: Interpreter, app: Path) -> None:
    """Run the RUN steps of the final stage, which only check that the program starts. Raises ImageBuildError."""
    [site] = app.glob("lib/*/site-packages")
    for step in steps:
        program, *arguments = step.exec_form or [""]
        script = () if program == "python3" else (app / "bin" / program,)
        python.run(*script, *arguments, site_packages=site)


def _image_config(base: Image, instructions: Sequence[Instruction], arguments: Mapping[str, str]) -> Mapping[str, Any]:
    """Return the configuration of the base image with the instructions of a stage applied."""
    inherited = base.config["config"]
    settings = Settings(environment=environment_of(base), labels=inherited.get("Labels") or {})
    for instruction in instructions:
        settings = settings.apply(instruction, arguments)
    config = dict(base.config)
    config["config"] = {
        **inherited,
        "Env": [f"{name}={value}" for name, value in settings.environment.items()],
        "Labels": dict(settings.labels),
        "User": settings.user,
        "WorkingDir": settings.workdir,
        "Entrypoint": list(settings.entrypoint),
        "Cmd": list(settings.command),
    }
    # A history is optional, but if there is one, it needs an entry for each layer.
    if config.get("history"):
        config["history"] = [*config["history"], {"created_by": "make image"}]
    return config
