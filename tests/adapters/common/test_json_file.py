"""JSON files of users: what is read, and what is said of those that cannot be."""

from __future__ import annotations

from pathlib import Path

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.json_file import read_json


def test_files_of_any_editor_are_read(tmp_path: Path) -> None:
    file = tmp_path / "moves.json"
    file.write_bytes(b'\xef\xbb\xbf{"a":\r\n 1}\r\n')
    assert read_json(file) == {"a": 1}


@pytest.mark.parametrize(
    ("text", "why"),
    [
        ('{"a": 1,\n "b" 2}', r"line 2, column 6: expecting ':' delimiter\.$"),
        ("", "line 1, column 1"),
        ("[" * 100_000, "nested too deeply"),
        ("9" * 5_000, "too many digits"),
    ],
)
def test_what_cannot_be_read_is_told_with_its_place(tmp_path: Path, text: str, why: str) -> None:
    file = tmp_path / "moves.json"
    file.write_text(text)
    with pytest.raises(ConfigError, match=rf"moves\.json.*{why}"):
        read_json(file)
