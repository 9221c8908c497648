"""The released conversion of config values, which the CSV formula guard no longer needs."""

from __future__ import annotations

import re


def config_csv_value(value: object) -> object:
    """Return a negative config value as a number, and any other value unchanged."""
    return int(value) if isinstance(value, str) and re.fullmatch(r"-[1-9][0-9]{0,18}", value) else value
