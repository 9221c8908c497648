"""Parses timestamps typed by the user into milliseconds since the epoch."""

from datetime import UTC, tzinfo

from ktui.adapters.common.parsing.timestamps import parse_timestamp_ms


def parse_record_time_ms(text: str, now_ms: int, zone: tzinfo | None = UTC) -> int:
    """Parse a typed timestamp into milliseconds since the epoch (see `parse_timestamp_ms`).

    A time without a zone is read in `zone`, which defaults to UTC as in Kafka's own tools.
    """
    return parse_timestamp_ms(text, now_ms, zone)
