"""The patterns that `--match` accepts."""

from __future__ import annotations

import click
import pytest

from ktui.tui.cli.changes.matching import parse_patterns


@pytest.mark.parametrize("text", ["", " ", " *", "tmp.{a,b*,c}", "tmp.,*", "^tmp.*", "a|b", "$PREFIX*"])
def test_text_that_is_not_one_pattern_is_refused(text: str) -> None:
    with pytest.raises(click.UsageError, match="--match"):
        parse_patterns(["tmp.*", text])


def test_patterns_are_kept_as_typed_without_repeats() -> None:
    assert parse_patterns(["Tmp_a-[!0-4].?*", "b*", "b*"]) == ("Tmp_a-[!0-4].?*", "b*")
