from __future__ import annotations

from ktui.tui.cli.groups.text import describe_lines
from tests.tui.group_builders import listed


def test_scripts_find_kafkas_name_for_a_group_without_members():
    first, *_ = describe_lines(listed("billing", "Empty"), None, {}, is_coloured=False)
    assert "Empty" in first.split()
