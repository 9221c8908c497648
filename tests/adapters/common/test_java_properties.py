"""The syntax of java.util.Properties, and files that are not properties."""

from __future__ import annotations

import random
from pathlib import Path

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.java_properties import parse_properties, read_properties


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("", {}),
        ("\n  \n# comment = 1\n  ! other\n", {}),
        (
            "a=1\nb = 2\nc:3\nd : 4\ne 5\nf\t=\t6",
            {"a": "1", "b": "2", "c": "3", "d": "4", "e": "5", "f": "6"},
        ),
        ("a", {"a": ""}),
        ("a=", {"a": ""}),
        ("a==b", {"a": "=b"}),
        ("a = : b", {"a": ": b"}),
        ("  a=1  ", {"a": "1  "}),
        ("a=1\r\nb=2\rc=3", {"a": "1", "b": "2", "c": "3"}),
        ("a=one \\\n   two\\\r\n\tthree", {"a": "one twothree"}),
        ("a=one\\\n# no comment", {"a": "one# no comment"}),
        ("a=one\\", {"a": "one"}),
        ("a=one\\\\\nb=2", {"a": "one\\", "b": "2"}),
        (r"a\ b\:c\=d=1", {"a b:c=d": "1"}),
        (r"a=\t\n\r\f\q\"", {"a": '\t\n\r\fq"'}),
        (r"a=\u00fc\u20AC", {"a": "ü€"}),
        ("a=1\na=2", {"a": "2"}),
        ("a=1 # not a comment", {"a": "1 # not a comment"}),
        ("=x", {"": "x"}),
    ],
)
def test_parse_properties_follows_java_syntax(text: str, expected: dict[str, str]) -> None:
    assert {key: entry.value for key, entry in parse_properties(text, "x").items()} == expected


def test_line_number_of_a_multiline_property_is_the_line_where_it_starts() -> None:
    entries = parse_properties("# one\na=1\\\n  2\n\nb=3", "x")
    assert (entries["a"].line, entries["b"].line) == (2, 5)


@pytest.mark.parametrize("escape", [r"\u12", r"\uxyzw", "\\u"])
def test_an_invalid_unicode_escape_is_reported_with_its_line(escape: str) -> None:
    with pytest.raises(ConfigError, match=r"x: line 2: \\u must be followed by four hexadecimal digits"):
        parse_properties(f"a=1\nb={escape}", "x")


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "latin-1"])
def test_read_properties_accepts_utf_8_and_latin_1(tmp_path: Path, encoding: str) -> None:
    file = tmp_path / "client.properties"
    file.write_bytes("a=grün".encode(encoding))
    assert read_properties(file)["a"].value == "grün"


def test_an_unreadable_properties_file_is_reported_with_the_reason(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match="cannot be read: no such file"):
        read_properties(tmp_path / "missing")
    with pytest.raises(ConfigError, match="cannot be read: is a directory"):
        read_properties(tmp_path)
    for name in ("a\0b", "~no-such-user/client.properties"):
        with pytest.raises(ConfigError, match="not a valid file name"):
            read_properties(name)
    binary = tmp_path / "store.jks"
    binary.write_bytes(b"\xfe\xed\xfe\xed\0\0\0\2")
    with pytest.raises(ConfigError, match=r"store\.jks is not a text file"):
        read_properties(binary)


CLEAN = (("security.protocol", "SASL_SSL"), ("ssl.key.password", "a=b:c #1"), ("empty", ""), ("name", "grün"))


def test_properties_are_parsed_identically_regardless_of_encoding_and_line_endings(tmp_path: Path) -> None:
    chance = random.Random(11)
    file = tmp_path / "client.properties"
    for _ in range(200):
        lines = []
        for key, value in CLEAN:
            if chance.random() < 0.3:
                lines.append(f"{key}=an older value")
            lines.append(chance.choice(("", "# a comment = 1", "\t", "! x")))
            cut = chance.randrange(len(value) + 1)
            value = (
                value[:cut] + chance.choice(("", "\\\n")) + value[cut:] if " " not in value[cut:] else value
            )
            lines.append(chance.choice(("", "  ")) + key + chance.choice(("=", " = ", ":", "\t")) + value)
        text = "\n".join(lines).replace("\n", chance.choice(("\n", "\r\n", "\r")))
        file.write_bytes(text.encode(chance.choice(("utf-8", "utf-8-sig", "latin-1", "utf-16"))))
        assert {key: entry.value for key, entry in read_properties(file).items()} == dict(CLEAN), text
