"""Parses timestamps typed by the user into milliseconds since the epoch."""

from __future__ import annotations

from datetime import UTC, tzinfo

from ktui.adapters.typed.moments import read_moment


def moment_ms(text: str, now_ms: int, zone: tzinfo | None = UTC) -> int:
    """Parse a typed timestamp into milliseconds since the epoch (see `read_moment`).

    A time without a zone is read in `zone`, which defaults to UTC as in Kafka's own tools.
    """
    return read_moment(text, now_ms, zone)
