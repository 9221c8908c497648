"""The read options of the Records screen: the decoder, the default start position and the rate limit."""

from collections.abc import Callable
from dataclasses import replace
from typing import Final

from ktui.adapters.common.data_formats import (
    TEXT_FORMATS,
    RecordFormats,
)
from ktui.adapters.common.parsing.sizes import parse_size_bytes
from ktui.adapters.dlq.masks import DeadLetterMasks
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.format_sample import Samples
from ktui.adapters.records.decoding.schemas import create_schema_registry
from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.search.topics import is_multi_topic
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import EARLIEST, LastRecords, Start
from ktui.tui.actions.command import CommandError
from ktui.tui.console.settings import ConsoleSettings
lazy from ktui.adapters.dlq.visitor_masks import VisitorMasks

INITIAL_OFFSETS_BACK: Final = 20
"""The number of recent offsets per partition that are read at first, to show what the topic contains."""
KEY_SEARCH_OFFSETS_BACK: Final = 10_000
"""The number of recent offsets per partition that are searched for a key, or with any other filter.

A match is rarely among the last few records. For a key, this takes a few seconds and usually reads one partition.
"""
MIN_RATE_LIMIT: Final = 100_000
MAX_RATE_LIMIT: Final = 1_000_000_000


def create_decoder(
    settings: ConsoleSettings,
    schema_came: Callable[[], None],
    formats: RecordFormats = TEXT_FORMATS,
    *,
    samples: Samples | None = None,
) -> Decoder:
    """Create a record decoder with the schema sources and masking rules in the settings.

    `schema_came` is called when a schema has loaded, so that records can be decoded again.
    """
    registry = create_schema_registry(
        settings.schema_registry, settings.via, settings.registry_trust, settings.schema_files
    )
    masks = DeadLetterMasks(settings.mask_rules)
    if settings.is_for_visitor:
        masks = VisitorMasks(settings.mask_rules)
    return Decoder(registry, masks, schema_came, formats, settings.decoder_commands, samples=samples)


def scale_rate_limit(now: int, factor: float) -> int:
    """Divide the current rate limit (`now`) by `factor`, and clamp the result to the allowed range."""
    return min(MAX_RATE_LIMIT, max(MIN_RATE_LIMIT, round(now / factor)))


def default_start(wanted: Filter, topic: str = "") -> Start:
    """Return the start position to use for a filter if the user gave none.

    A search of several topics starts at the beginning, because it would otherwise report false gaps.
    """
    if is_multi_topic(topic) and not wanted.matches_all:
        return EARLIEST
    return LastRecords(INITIAL_OFFSETS_BACK if wanted.matches_all else KEY_SEARCH_OFFSETS_BACK)


def with_filter(spec: TailSpec, wanted: Filter) -> TailSpec:
    """Return the spec with a new filter, and with that filter's default start unless the user chose a start."""
    default = (
        default_start(spec.filter, spec.topic)
        if is_multi_topic(spec.topic)
        else LastRecords(INITIAL_OFFSETS_BACK)
    )
    updated = replace(spec, filter=wanted)
    start = default_start(wanted, spec.topic)
    return updated.beginning_at(start) if spec.start == default != start else updated


def parse_rate_limit(text: str) -> int | None:
    """Parse a rate limit such as `20`, `20M` or `500k` into bytes per second, or return None for `none`.

    A number without a unit means megabytes. Raises `CommandError` if the rate is invalid or out of range.
    """
    normalized = text.strip().lower()
    if normalized in ("none", "off", "unlimited"):
        return None
    try:
        limit = parse_size_bytes(normalized if normalized[-1:].isalpha() else f"{normalized}M")
    except ValueError:
        limit = 0
    if not MIN_RATE_LIMIT <= limit <= MAX_RATE_LIMIT:
        raise CommandError(":rate-limit accepts a rate from 0.1 to 1000 MB/s, or none.")
    return limit
