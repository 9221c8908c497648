"""Runs the incremental methods of a `GroupStore` to their end, for tests without an event loop."""

from collections.abc import Iterable
from typing import Any

from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.groups.store import GroupStore


def take_list(store: GroupStore, *args: Any, **options: Any) -> None:
    store._write_blocking(store.list_in_steps(*args, **options))


def take_ends(store: GroupStore, *args: Any) -> None:
    store._write_blocking(store.ends_in_steps(*args))


def take_records(store: GroupStore, *args: Any) -> None:
    store._write_blocking(store.records_in_steps(*args))


def offsets_to_fetch(store: GroupStore, names: Iterable[str]) -> set[Any]:
    return run_steps_sync(store.offsets_to_fetch_in_steps(names))


def keys_of(store: GroupStore, name: str) -> set[Any]:
    return run_steps_sync(store.keys_in_steps((name,)))
