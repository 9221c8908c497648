"""Selects the cluster sizes of a benchmark."""

from __future__ import annotations

import os
from collections.abc import Sequence

import pytest

Size = tuple[int, int]
"""The number of topics, and of partitions per topic."""


def sizes(*limited: Size, reported: Sequence[Size]) -> list[object]:
    """Return fixture parameters. The `reported` sizes are slow and have no limits, so they run only on request."""
    chosen = (*limited, *reported) if os.environ.get("KTUI_TEST_ALL_SIZES") else limited
    return [pytest.param(size, id=f"{size[0]}x{size[1]}") for size in chosen]
