"""Test that each way in which a pod can use a Secret is found."""

import pytest

from webhook.common.objects.secrets import secret_names

KEY, OTHER = {"name": "key", "optional": True}, {"name": "other"}
ENV = [OTHER | {"valueFrom": {"secretKeyRef": KEY}}, OTHER | {"valueFrom": {"configMapKeyRef": OTHER}}]


@pytest.mark.parametrize(
    "spec",
    [
        {"containers": [OTHER, {"env": ENV}]},
        {"initContainers": [{"envFrom": [{"secretRef": KEY}, {"configMapRef": OTHER}]}]},
        {"ephemeralContainers": [{"env": ENV}]},
        {"volumes": [OTHER | {"secret": {"secretName": "key"}}, OTHER | {"configMap": OTHER}]},
        {"volumes": [OTHER | {"projected": {"sources": [{"secret": KEY}, {"configMap": OTHER}]}}]},
    ],
)
def test_secret_is_found_in_the_variables_of_any_container_and_in_volumes(spec) -> None:
    assert secret_names({"spec": spec}) == {"key"}
