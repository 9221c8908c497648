"""The syntax of java.util.Properties, and files that are not properties."""

import random
from pathlib import Path
from unittest.mock import Mock

import javaproperties
import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.java_properties import parse_properties, read_broker_properties, read_properties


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
        (r"a=\uD83D\uDE00", {"a": "😀"}),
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


def test_only_a_brokers_own_file_is_latin_1(tmp_path: Path) -> None:
    file = tmp_path / "any.properties"
    file.write_bytes("a=grün".encode())
    assert read_properties(file)["a"].value == "grün"
    assert read_broker_properties(file)["a"].value == "grÃ¼n"
    file.write_bytes("b=1\na=grün".encode("latin-1"))
    assert read_broker_properties(file)["a"].value == "grün"
    with pytest.raises(ConfigError, match="line 2: invalid UTF-8; save it as UTF-8"):
        read_properties(file)


@pytest.mark.parametrize(
    ("text", "found"),
    [
        ("name: c\nconfig:\n  connector.class: S3Sink", "line 2 looks like YAML"),
        ("transforms.mask.fields:\n  - card", "line 2 looks like YAML"),
        ('connector.class: S3Sink\ntasks.max: "1"', "line 2 looks like YAML"),
        ("topics: [a, b]", "line 1 looks like YAML"),
        ('{\n"a.b": 1}', "line 1 looks like JSON"),
        ("# sink\n[connector]\na.b=1", "line 2 looks like TOML or INI"),
        ('"tasks.max" = "1"', "line 1 looks like TOML or INI"),
        ("<properties/>", "line 1 looks like XML"),
        ("export KAFKA_TOPICS=a", "line 1 looks like an environment file"),
        ("// mine\nClient {\n};", "line 2 looks like a JAAS file"),
        ("Warehouse sink\nconnector.class=S3Sink", "line 1 looks like plain text"),
    ],
)
def test_a_file_of_another_format_is_refused_with_its_line(tmp_path: Path, text: str, found: str) -> None:
    (file := tmp_path / "f").write_text(text)
    with pytest.raises(ConfigError, match=f"f: {found}, not Java properties"):
        read_properties(file)


def test_values_and_known_keys_are_not_mistaken_for_another_format(tmp_path: Path) -> None:
    (file := tmp_path / "f").write_text(
        'schema=\\\n  {"a": \\\n  [1]}\ntopics : a\ntasks.max 2\nquery="x"\nname='
    )
    assert read_properties(file)["schema"].value == '{"a": [1]}'
    file.write_text("DB_PASSWORD=x")
    assert read_properties(file, known=["db_password"])["DB_PASSWORD"].value == "x"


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
    with pytest.raises(ConfigError, match=r"store\.jks: line 1: invalid UTF-8"):
        read_properties(binary)


CLEAN = (("security.protocol", "SASL_SSL"), ("ssl.key.password", "a=b:c #1"), ("empty", ""), ("name", "grün"))


@pytest.mark.slow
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
        file.write_bytes(text.encode(chance.choice(("utf-8", "utf-8-sig"))))
        assert {key: entry.value for key, entry in read_properties(file, known=["name"]).items()} == dict(
            CLEAN
        ), text


@pytest.mark.parametrize(
    "text",
    [
        "a=1\\\n  2\\\r\n\t3\nb=4",
        "# c\\\na=1\\\n  #2\n",
        "a=1\\\\\nb=2\\\\\\\n  3",
        "a=1\\\n\nb=2\\\n 3\\",
        "a\\\n b\\\n = \\\n \\u00\\\n fc",
    ],
)
def test_joining_continued_lines_changes_no_value(text: str) -> None:
    assert {key: entry.value for key, entry in parse_properties(text, "x").items()} == javaproperties.loads(
        text
    )


def test_an_inline_ca_bundle_reaches_the_parser_as_one_line(monkeypatch: pytest.MonkeyPatch) -> None:
    parse = Mock(wraps=javaproperties.parse)
    monkeypatch.setattr(javaproperties, "parse", parse)
    entries = parse_properties("ca=\\\n" + "  MIIB \\\n" * 3_000 + "  END\nb=1", "x")
    assert "\\\n" not in parse.call_args.args[0]
    assert (entries["ca"].value, entries["b"].line) == ("MIIB " * 3_000 + "END", 3_003)
