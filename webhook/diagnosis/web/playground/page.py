"""Serve the playground with its examples and previews, alone or beside the dashboard."""

import re
from collections.abc import Iterable
from pathlib import Path

import flask
import orjson

from webhook.admission.watchdog import CpuLimitError, CpuWatchdog
from webhook.common.findings.links import DOCS_URL
from webhook.diagnosis.web.app import create_base_app, json_response
from webhook.diagnosis.web.playground.preview import PreviewRequest, preview
from webhook.diagnosis.web.playground.review import SendReview
from webhook.inject.annotations.options import REGISTRY

_HERE = Path(__file__).parent
EXAMPLES = (
    _HERE / "examples" if (_HERE / "examples").is_dir() else Path(__file__).resolve().parents[4] / "deploy" / "examples"
)
"""A wheel has the copy that setup.py makes, and a checkout has the originals."""
MISTAKE = _HERE / "mistake.yaml"
_FIRST_SENTENCE = re.compile(r"(?:#.*\$schema.*\n)?# ((?:.|\n# )+?(?=[.:]\s)|.+)")


def create_playground_app(send: SendReview, budget: CpuWatchdog) -> flask.Flask:
    """Return the application that serves the playground alone."""
    app = create_base_app()
    add_playground(app, "/", send, budget)
    return app


def add_playground(
    app: flask.Flask, path: str, send: SendReview, budget: CpuWatchdog, namespace: str = "default"
) -> None:
    """Serve the playground at a path of an application. Objects that name no namespace are previewed in `namespace`."""
    app.add_url_rule(path, "playground", lambda: app.send_static_file("index.html"))
    app.add_url_rule("/start", "start", lambda: json_response(_START))

    @app.post("/preview")
    def respond() -> flask.Response:
        if not flask.request.is_json:  # Forms on other websites cannot send JSON.
            flask.abort(415, "send application/json")
        try:
            return json_response(budget.run(preview, _parse_request(flask.request.get_data(), namespace), send))
        except CpuLimitError:
            flask.abort(422, "the preview took too long; use a smaller manifest")


def _parse_request(body: bytes, namespace: str) -> PreviewRequest:
    """Parse a request from the page, or respond with 400."""
    try:
        fields = orjson.loads(body)
        request = PreviewRequest(fields["manifest"], fields["policy"], fields["enabled"], fields["defaults"], namespace)
    except orjson.JSONDecodeError, KeyError, TypeError:
        flask.abort(400, "send a JSON object with manifest, policy, enabled and defaults")
    texts = (
        (request.manifest, request.policy, *request.defaults.values())
        if isinstance(request.defaults, dict)
        else (None,)
    )
    if not isinstance(request.enabled, bool) or not all(isinstance(text, str) for text in texts):
        flask.abort(400, "manifest and policy must be strings, enabled a boolean, and defaults an object with strings")
    return request


def _read_examples(paths: Iterable[Path]) -> list[dict[str, str]]:
    """Return manifests with their names. The first sentence of the comment is the title."""
    examples = []
    for path in paths:
        text = path.read_text(encoding="utf-8")
        sentence = _FIRST_SENTENCE.match(text)
        examples.append({"name": path.stem, "title": sentence[1].replace("\n#", "") if sentence else "", "text": text})
    return examples


_START = {
    "docs": DOCS_URL,
    "workloads": _read_examples([*sorted(EXAMPLES.glob("*.yaml")), MISTAKE]),
    "policies": _read_examples(sorted((EXAMPLES / "policies").glob("*.yaml"))),
    "defaults": [
        {"name": option.name, "text": option.doc, "example": option.example}
        for option in REGISTRY
        if "namespace" in option.scope
    ],
}
"""The data that the page loads once."""
