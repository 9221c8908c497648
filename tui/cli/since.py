"""The value of `--since` in commands that read up to the present."""

from datetime import UTC

import click

lazy from ktui.adapters.common.parsing.timestamps import parse_timestamp_ms
lazy from ktui.tui.text.sanitise import safe


def parse_since(text: str, now_ms: int) -> int:
    """Return the start of the period in ms. Raises UsageError."""
    try:
        since_ms = parse_timestamp_ms(text, now_ms, UTC)
    except ValueError as error:
        raise click.UsageError(f"--since: {error}") from None
    if not 0 <= since_ms < now_ms:
        raise click.UsageError(
            f"--since {safe(text)} is not between 1970 and now. Use a past time, such as 6h."
        )
    return since_ms
