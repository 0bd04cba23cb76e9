"""Watch a kind of object in the whole cluster, or in each namespace of a list."""

import time
from collections.abc import Callable, Collection, Iterator, Mapping
from typing import Any

from webhook.common.kube.client import Client
from webhook.common.kube.informer import Informer
from webhook.common.kube.paths import path_to

_SYNC_CHECK_SECONDS = 0.05


def collection_paths(api: str, resource: str, namespaces: Collection[str]) -> dict[str, str]:
    """Return the path of a collection by namespace. Without namespaces, "" has the path for the whole cluster."""
    paths = {name: path_to(f"{api}/namespaces", name, resource) for name in sorted(namespaces)}
    return paths or {"": f"{api}/{resource}"}


class ScopedInformer[T]:
    """Runs one informer for each of the `paths` of `collection_paths`, and has one `store` for all of them.

    A namespace can lose its permissions, for example when it is deleted. That must not stop the others, so `synced`
    does not wait for a namespace whose list is forbidden. `on_relist` also gets the namespace, or "" for all.
    """

    def __init__(
        self,
        client: Client,
        paths: Mapping[str, str],
        *handlers: Any,
        name: str,
        new_informer: Callable[..., Informer[T]] = Informer,
        on_relist: Callable[[str, float], None] = lambda _namespace, _listed_at: None,
        **options: Any,
    ) -> None:
        def informer(namespace: str) -> Informer[T]:
            own_name = f"{name} in {namespace}" if namespace else name
            return new_informer(
                client,
                paths[namespace],
                *handlers,
                name=own_name,
                on_relist=lambda at: on_relist(namespace, at),
                **options,
            )

        self.name, self.informers = name, {namespace: informer(namespace) for namespace in paths}
        stores = {namespace: each.store for namespace, each in self.informers.items()}
        self.store: Mapping[str, T] = stores[""] if "" in stores else _Stores(stores)

    @property
    def synced(self) -> bool:
        return all(each.synced or (namespace and each.is_forbidden) for namespace, each in self.informers.items())

    def wait_synced(self, seconds: float) -> bool:
        """Wait until `synced`. Return False after a timeout."""
        deadline = time.monotonic() + seconds
        while not self.synced and time.monotonic() < deadline:
            time.sleep(_SYNC_CHECK_SECONDS)
        return self.synced

    def lacks(self, namespace: str) -> bool:
        """Return whether a namespace of the list has not been read yet, so that its objects only seem to be absent."""
        return namespace in self.informers and not self.informers[namespace].synced

    @property
    def last_contact(self) -> float:
        return min(each.last_contact for each in self.informers.values())

    def start(self) -> None:
        for each in self.informers.values():
            each.start()

    def stop(self) -> None:
        for each in self.informers.values():
            each.stop()


class _Stores[T](Mapping[str, T]):
    """Joins the stores of several namespaces. As with each of them, any thread may read it."""

    def __init__(self, stores: Mapping[str, Mapping[str, T]]) -> None:
        self._stores = stores

    def __getitem__(self, key: str) -> T:
        return self._stores[key.partition("/")[0]][key]

    def __len__(self) -> int:
        return sum(map(len, self._stores.values()))

    def __iter__(self) -> Iterator[str]:
        return iter(self._copy())

    def _copy(self) -> dict[str, T]:
        return {key: value for store in self._stores.values() for key, value in store.items()}

    def values(self) -> Any:
        return self._copy().values()

    def items(self) -> Any:
        return self._copy().items()
