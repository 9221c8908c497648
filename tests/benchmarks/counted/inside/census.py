"""Counts what is alive in this process, in a way that names the owner of whatever grows."""

import gc
from collections import Counter, deque
from functools import _lru_cache_wrapper, partialmethod
from importlib import import_module
from types import ModuleType

from textual.cache import FIFOCache, LRUCache

_CONTAINERS = (dict, list, set, deque)
_LIMITS = {
    "adapters.groups.activity.ledger": {"DELETED_AFTER_S": 5},
    "adapters.groups.batch_times": {"MAX_CACHE_BYTES": 10_000},
    "adapters.groups.store": {"_MAX_ORPHAN_RANGES": 0},
    "adapters.brokers.latency.responses": {"_HISTORY_LENGTH": 5},
    "adapters.rates.sampling.idle_poller": {"MAX_DIGESTS": 1},
    "tui.console.saved.memory": {"MAX_COMMANDS": 2},
    "tui.views.last_writes": {"MAX_CACHED_TOPICS": 0},
    "widgets.bars.command_bar": {"MAX_HISTORY_LENGTH": 2},
    "widgets.tables.table_painter": {"MAX_CACHED_CELLS": 10},
}


def lower_limits():
    """Make the console's caches and histories fill within seconds. Call this before ktui is imported."""
    frames = import_module("ktui.adapters.rates.frames")
    frames.TIERS = tuple(map(frames.HistoryTier, (1.0, 10.0, 300.0), (20, 2, 1), strict=True))
    timeline = import_module("ktui.adapters.events.timeline").Timeline
    timeline.__init__ = partialmethod(timeline.__init__, limit_bytes=10_000)
    for name, limits in _LIMITS.items():
        module = vars(import_module(f"ktui.{name}"))
        assert limits.keys() <= module.keys(), name
        module.update(limits)


def live_objects():
    """Return the number of objects of each type, and the number of items in each attribute that is a container.

    Caches with a limit are emptied first, as if that limit were zero.
    """
    gc.unfreeze()
    for each in gc.get_objects():
        if isinstance(each, _lru_cache_wrapper) and getattr(each.cache_info(), "maxsize", None):
            each.cache_clear()
        elif isinstance(each, LRUCache | FIFOCache):
            each.clear()
    gc.collect()
    counts = Counter()
    for each in gc.get_objects():
        kind = type(each)
        owner = each.__name__ if kind is ModuleType else f"{kind.__module__}.{kind.__qualname__}"
        counts[f"{kind.__module__}.{kind.__qualname__}"] += 1
        if owner.startswith(("ktui.", "textual.", "rich.")):
            for name, value in _attributes(each):
                if isinstance(value, _CONTAINERS):
                    counts[f"{owner}: {name}"] += len(value)
    return dict(counts)


def _attributes(owner):
    yield from list(getattr(owner, "__dict__", {}).items())
    for kind in type(owner).__mro__:
        for name in vars(kind).get("__slots__", ()):
            yield name, getattr(owner, name, None)
