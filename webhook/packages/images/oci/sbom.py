"""Render the software bill of materials (SBOM) of an image as SPDX 2.3: https://spdx.github.io/spdx-spec/v2.3/."""

import re
from typing import Any
from urllib.parse import quote

from webhook.packages.images.oci.image import Image, canonical_json, digest

SPDX = "application/spdx+json"

_UNKNOWN = "NOASSERTION"
_NO_TIME = "1970-01-01T00:00:00Z"
_IMAGE_ID = "SPDXRef-Image"


def render_sbom(image: Image, name: str) -> bytes:
    """Return the SBOM. `name` includes the tag. The same image and name always produce the same bytes."""
    packages = sorted({package for layer in image.layers for package in layer.packages})
    entries = [_package_entry(*package.split("/")) for package in packages]
    path, _, tag = name.rpartition(":")
    container = {
        "SPDXID": _IMAGE_ID,
        "name": path,
        "versionInfo": tag,
        "primaryPackagePurpose": "CONTAINER",
        "downloadLocation": _UNKNOWN,
        "filesAnalyzed": False,
    }
    manifest = digest(image.manifest()).replace(":", "-")
    return canonical_json(
        {
            "spdxVersion": "SPDX-2.3",
            "dataLicense": "CC0-1.0",
            "SPDXID": "SPDXRef-DOCUMENT",
            "name": name,
            "documentNamespace": f"https://github.com/habitat-webhook/habitat-webhook/sbom/{manifest}",
            "creationInfo": {
                "created": image.config.get("created", _NO_TIME),
                "creators": ["Tool: habitat-webhook"],
            },
            "packages": [container, *entries],
            "relationships": [
                _relationship("SPDXRef-DOCUMENT", "DESCRIBES", _IMAGE_ID),
                *(_relationship(_IMAGE_ID, "CONTAINS", package["SPDXID"]) for package in entries),
            ],
        }
    )


def _package_entry(origin: str, name: str, version: str, release: str) -> dict[str, Any]:
    cpe = re.sub(r"([^\w.-])", r"\\\1", f"{name}\n{version}".lower(), flags=re.ASCII).replace("\\\n", ":")
    return {
        "SPDXID": f"SPDXRef-{re.sub('[^A-Za-z0-9.-]', '-', f'{origin}-{name}-{version}-{release}')}",
        "name": name,
        "versionInfo": version,
        "supplier": f"Organization: {origin}",
        "downloadLocation": _UNKNOWN,
        "filesAnalyzed": False,
        "externalRefs": [
            _external_reference(
                "PACKAGE-MANAGER", "purl", f"pkg:generic/{origin}/{quote(name)}@{quote(version)}?release={release}"
            ),
            # Vulnerability databases use the upstream vendor, which a package does not name, hence the wildcard.
            _external_reference("SECURITY", "cpe23Type", f"cpe:2.3:a:*:{cpe}:*:*:*:*:*:*:*"),
        ],
    }


def _external_reference(category: str, kind: str, locator: str) -> dict[str, str]:
    return {"referenceCategory": category, "referenceType": kind, "referenceLocator": locator}


def _relationship(subject: str, kind: str, other: str) -> dict[str, str]:
    return {"spdxElementId": subject, "relationshipType": kind, "relatedSpdxElement": other}
