"""Reading user-supplied JSON files, and the errors for invalid ones."""

from pathlib import Path

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.json_file import read_json


def test_read_json_accepts_a_bom_and_crlf(tmp_path: Path) -> None:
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
def test_invalid_json_is_reported_with_its_file_and_position(tmp_path: Path, text: str, why: str) -> None:
    file = tmp_path / "moves.json"
    file.write_text(text)
    with pytest.raises(ConfigError, match=rf"moves\.json.*{why}"):
        read_json(file)
