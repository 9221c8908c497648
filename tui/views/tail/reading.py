"""The read options of the Records screen: the decoder, the default start position and the rate limit."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Final

from ktui.adapters.dead_letters.masks import LetterMasks
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.schemas import schemas_of
from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.search.topics import is_several
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import EARLIEST, Back, Start
from ktui.adapters.typed.sizes import size_bytes
from ktui.tui.actions.command_kinds import NotUnderstood
from ktui.tui.console.settings import ConsoleSettings

FIRST_BACK: Final = 20
"""The number of recent offsets per partition that are read at first, to show what the topic contains."""
SEARCH_BACK: Final = 10_000
"""The number of recent offsets per partition that are searched for an exact key.

A given key is rarely among the last few records. This takes a few seconds, and usually reads one partition.
"""
LEAST_BUDGET: Final = 100_000
MOST_BUDGET: Final = 1_000_000_000


def decoder_of(settings: ConsoleSettings, schema_came: Callable[[], None]) -> Decoder:
    """Create a record decoder with the schema sources and masking rules in the settings.

    `schema_came` is called when a schema has loaded, so that records can be decoded again.
    """
    registry = schemas_of(
        settings.schema_registry, settings.via, settings.registry_trust, settings.schema_files
    )
    return Decoder(registry, LetterMasks(settings.mask_rules), schema_came)


def paced_budget(now: int, factor: float) -> int:
    """Divide the current rate limit (`now`) by `factor`, and clamp the result to the allowed range."""
    return min(MOST_BUDGET, max(LEAST_BUDGET, round(now / factor)))


def first_start(wanted: Filter, topic: str = "") -> Start:
    """Return the start position to use for a filter if the user gave none.

    A search of several topics starts at the beginning, because it would otherwise report false gaps.
    """
    if is_several(topic) and not wanted.matches_all:
        return EARLIEST
    return Back(FIRST_BACK if wanted.exact_key is None else SEARCH_BACK)


def filtered_anew(spec: TailSpec, wanted: Filter) -> TailSpec:
    """Return the spec with a new filter, and with that filter's default start unless the user chose a start."""
    default = first_start(spec.filter, spec.topic) if is_several(spec.topic) else Back(FIRST_BACK)
    updated, start = replace(spec, filter=wanted), first_start(wanted, spec.topic)
    return updated.beginning_at(start) if spec.start == default != start else updated


def budget_of(text: str) -> int | None:
    """Parse a rate limit such as `20`, `20M` or `500k` into bytes per second, or return None for `none`.

    A number without a unit means megabytes. Raises `NotUnderstood` if the rate is invalid or out of range.
    """
    normalized = text.strip().lower()
    if normalized in ("none", "off", "unlimited"):
        return None
    try:
        limit = size_bytes(normalized if normalized[-1:].isalpha() else f"{normalized}M")
    except ValueError:
        limit = 0
    if not LEAST_BUDGET <= limit <= MOST_BUDGET:
        raise NotUnderstood(":rate-limit accepts a rate from 0.1 to 1000 MB/s, or none.")
    return limit
