import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.connectors.offsets import merge_offsets, parse_offsets


def test_connector_offsets_on_the_command_line_override_offsets_from_the_file() -> None:
    """Otherwise both would be sent, and ktui would wait in vain for the overridden offset."""
    file = parse_offsets(["orders:0=5", "orders:1=6"])
    typed = parse_offsets(["orders:0=7"])
    assert [(each.partition_text, each.offset_text) for each in merge_offsets(file, typed)] == [
        ("orders:0", "7"),
        ("orders:1", "6"),
    ]


def test_two_connector_offsets_for_one_partition_are_rejected() -> None:
    with pytest.raises(ConfigError, match="orders:3 has two offsets"):
        parse_offsets(["orders:3=1", "orders:3=2"])
