from __future__ import annotations

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.connectors.offsets import merge_offsets, parse_offsets


def test_what_is_typed_counts_more_than_the_file() -> None:
    """Both would be sent, and the one that did not count would be waited for in vain."""
    file, typed = parse_offsets(["orders:0=5", "orders:1=6"]), parse_offsets(["orders:0=7"])
    assert [(each.partition_text, each.offset_text) for each in merge_offsets(file, typed)] == [
        ("orders:0", "7"),
        ("orders:1", "6"),
    ]


def test_a_partition_is_typed_once() -> None:
    with pytest.raises(ConfigError, match="orders:3 has two offsets"):
        parse_offsets(["orders:3=1", "orders:3=2"])
