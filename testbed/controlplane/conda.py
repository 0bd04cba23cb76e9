"""Download or lock packages of the conda channel conda-forge. This script runs with py-rattler on its path.

conda.py install FOLDER DIGEST SUBDIR/FILE …   unpack each package into FOLDER/FILE; DIGEST is its SHA-256
conda.py lock SUBDIR SPEC …                    print the digest and file of the newest package for each SPEC
conda.py solve SUBDIR SPEC …                   print the same for the SPECs and their dependencies

Mirrors, proxies, and credentials come from rattler's own configuration (~/.config/rattler/config.toml).
"""

import asyncio
import hashlib
import sys
from pathlib import Path

from rattler import Channel, Config, Gateway, RepoDataRecord, solve
from rattler.networking.client import Client
from rattler.package_streaming import download_to_path, extract

CONFIG = Config.load_from_default_locations("rattler")
CHANNEL = Channel("conda-forge", CONFIG.channel_config)


async def install(folder: Path, packages: list[str]) -> None:
    client = Client.from_config(CONFIG)

    async def install_package(digest: str, file: str) -> None:
        archive = folder / f"archive-{Path(file).name}"
        await download_to_path(client, CHANNEL.base_url + file, archive)
        with archive.open("rb") as content:
            actual = hashlib.file_digest(content, "sha256").hexdigest()
        if actual != digest:
            sys.exit(f"{file} has the SHA-256 {actual}, not {digest}")
        await asyncio.to_thread(extract, archive, folder / Path(file).name)
        archive.unlink()

    await asyncio.gather(*map(install_package, packages[::2], packages[1::2], strict=True))


async def lock(subdir: str, specs: list[str]) -> None:
    for spec in specs:
        sources = await Gateway().query([CHANNEL], [subdir], [spec], recursive=False)
        records = [record for source in sources for record in source]
        if not records:
            sys.exit(f"{CHANNEL.name} has no {spec} for {subdir}")
        _print(max(records, key=lambda record: (record.version, record.build_number)))


async def lock_with_dependencies(subdir: str, specs: list[str]) -> None:
    for record in sorted(
        await solve([CHANNEL], specs, platforms=[subdir, "noarch"]), key=lambda record: record.file_name
    ):
        _print(record)


def _print(record: RepoDataRecord) -> None:
    print(f"{record.sha256.hex()}  {record.subdir}/{record.file_name}")


if __name__ == "__main__":
    action, target, *arguments = sys.argv[1:]
    try:
        actions = {"lock": lock, "solve": lock_with_dependencies}
        asyncio.run(install(Path(target), arguments) if action == "install" else actions[action](target, arguments))
    except (OSError, RuntimeError) as error:
        sys.exit(str(error))
