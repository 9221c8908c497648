"""How much a tail on the screen reads: where it begins, and how many bytes a second."""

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
"""Offsets a partition that are shown at the start, so that the screen says what is there."""
SEARCH_BACK: Final = 10_000
"""The same for one key, which is rarely among the last few: some seconds of reading, mostly of one partition."""
LEAST_BUDGET: Final = 100_000
MOST_BUDGET: Final = 1_000_000_000


def decoder_of(settings: ConsoleSettings, schema_came: Callable[[], None]) -> Decoder:
    """`schema_came`: another text can be made of what was read."""
    registry = schemas_of(
        settings.schema_registry, settings.via, settings.registry_trust, settings.schema_files
    )
    return Decoder(registry, LetterMasks(settings.mask_rules), schema_came)


def paced_budget(now: int, factor: float) -> int:
    """Less for a factor above 1, within what makes sense."""
    return min(MOST_BUDGET, max(LEAST_BUDGET, round(now / factor)))


def first_start(wanted: Filter, topic: str = "") -> Start:
    """Where a tail begins of which nobody said where. A search reads all: else it would name gaps that are none."""
    if is_several(topic) and not wanted.takes_all:
        return EARLIEST
    return Back(FIRST_BACK if wanted.exact_key is None else SEARCH_BACK)


def filtered_anew(spec: TailSpec, wanted: Filter) -> TailSpec:
    """With another filter, and from where that begins unless somebody said where."""
    usual = first_start(spec.filter, spec.topic) if is_several(spec.topic) else Back(FIRST_BACK)
    anew, start = replace(spec, filter=wanted), first_start(wanted, spec.topic)
    return anew.beginning_at(start) if spec.start == usual != start else anew


def budget_of(text: str) -> int | None:
    """`20`, `20M`, `500k`: bytes a second, megabytes without a unit; `none`: no limit. NotUnderstood."""
    bare = text.strip().lower()
    if bare in ("none", "off", "unlimited"):
        return None
    try:
        budget = size_bytes(bare if bare[-1:].isalpha() else f"{bare}M")
    except ValueError:
        budget = 0
    if not LEAST_BUDGET <= budget <= MOST_BUDGET:
        raise NotUnderstood(":rate-limit accepts a rate from 0.1 to 1000 MB/s, or none.")
    return budget
