"""A view of an informer's cache that other threads can read while it changes."""

from collections.abc import ItemsView, Iterator, Mapping, ValuesView


class Store[T](Mapping[str, T]):
    """Maps "namespace/name" (or "name") to projections. Any thread may read it: iteration uses an atomic copy."""

    def __init__(self, objects: dict[str, T]) -> None:
        self._objects = objects

    def __getitem__(self, key: str) -> T:
        return self._objects[key]

    def __len__(self) -> int:
        return len(self._objects)

    def __iter__(self) -> Iterator[str]:
        return iter(self._objects.copy())

    def values(self) -> ValuesView[T]:
        return self._objects.copy().values()

    def items(self) -> ItemsView[str, T]:
        return self._objects.copy().items()
