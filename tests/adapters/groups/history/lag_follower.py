"""Drives the lag history in tests."""

from collections.abc import Iterable

from ktui.adapters.groups.model import PartitionOffset


class Following:
    def __init__(self, *_: object) -> None: ...

    async def fetch(self, places: Iterable[PartitionOffset]) -> None: ...

    def after(self, place: PartitionOffset) -> int:
        return place.offset
