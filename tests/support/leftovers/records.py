"""Functions that ktui no longer has. Point their tests at the live code, and delete this file."""

from __future__ import annotations

from ktui.adapters.records.filters import conditions as c
from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.lookup import TopicLookup
from ktui.adapters.records.reading.positioning import begin_positioning, position_cursors


def numeric_key_hint(wanted: Filter, *, samples: int, bits: int | None) -> str | None:
    """Return a hint about `--key-format` if a number was compared as text with keys that may be binary integers.

    `bits` is the width of the sampled keys, or None if they do not look like integers.
    """
    if samples and bits is None:
        return None
    advice = (
        "if producers use LongSerializer or IntegerSerializer, use --key with --key-format int64 or int32"
        if bits is None
        else f"the sampled keys look like {bits}-bit integers, so use --key with --key-format int{bits}"
    )
    for condition in wanted.conditions:
        match condition.inner if isinstance(condition, c.DecodedKeyCondition) else condition:
            case c.KeyIs(bytes() as key) if key.removeprefix(b"-").isdigit():
                return f"the key {key.decode()} was compared as text; {advice}"
    return None


async def assign_start_offsets(
    run: TailContext, lookup: TopicLookup, *, is_last_attempt: bool = False
) -> None:
    """Look up and set the start offset of each partition that has a leader but no position.

    Partitions that fail are retried later. `is_last_attempt` means that a bounded tail is about to give up on them.
    """
    cursors, lane = begin_positioning(run)
    if cursors:
        await position_cursors(run, lookup, cursors, lane, is_last_attempt=is_last_attempt)
