import json
import random
import struct
from uuid import UUID

import pytest

from ktui.adapters.common.decoded_text import DecodedText, TextForm
from ktui.adapters.records.decoding.json_text import MAX_JSON_LENGTH, indent_json, is_json
from ktui.adapters.records.decoding.plain import (
    decode_prefix,
    hex_lines,
    possible_forms,
    read_as,
    read_plain,
)


@pytest.mark.parametrize(
    ("data", "reading"),
    [
        (None, DecodedText("", TextForm.NULL)),
        (b"", DecodedText("", TextForm.TEXT)),
        (b"c42", DecodedText("c42", TextForm.TEXT)),
        ("größe".encode(), DecodedText("größe", TextForm.TEXT)),
        (b'{"a":1}', DecodedText('{"a":1}', TextForm.JSON)),
        (b' [1, 2]\n', DecodedText(" [1, 2]\n", TextForm.JSON)),
        (b"{broken", DecodedText("{broken", TextForm.TEXT)),
        (b"17", DecodedText("17", TextForm.TEXT)),
        (struct.pack(">i", 7), DecodedText("7", TextForm.INT32)),
        (struct.pack(">q", -91422), DecodedText("-91422", TextForm.INT64)),
        (b"\xff\xfe", DecodedText("\\xff\\xfe", TextForm.TEXT)),
        (b"caf\xe9 au lait", DecodedText("caf\\xe9 au lait", TextForm.TEXT)),
        (b"\x1b]0;x\x07", DecodedText("\x1b]0;x\x07", TextForm.TEXT)),
    ],
)  # fmt: skip
def test_format_of_a_schemaless_record_is_detected_from_its_bytes(
    data: bytes | None, reading: DecodedText
) -> None:
    assert read_plain(data) == reading


def test_record_bytes_can_be_read_as_float_uuid_or_hex_if_they_fit_the_format() -> None:
    assert possible_forms(struct.pack(">d", 1.5))[-2:] == (TextForm.INT64, TextForm.FLOAT64)
    assert read_as(struct.pack(">d", 1.5), TextForm.FLOAT64).text == "1.5"
    assert read_as(struct.pack(">f", 1.5), TextForm.FLOAT32).text == "1.5"
    identity = UUID(int=7)
    assert (
        read_as(identity.bytes, TextForm.UUID).text
        == read_as(str(identity).encode(), TextForm.UUID).text
        == str(identity)
    )
    assert read_as(b"\0\xff", TextForm.HEX).text == "00 ff"
    assert possible_forms(b"abc") == (TextForm.TEXT, TextForm.HEX)
    for form in (TextForm.INT32, TextForm.UUID, TextForm.JSON, TextForm.AVRO):
        with pytest.raises(ValueError):  # noqa: PT011 - the sentence differs by form
            read_as(b"abc", form)


def test_decoding_the_start_of_a_value_never_splits_a_utf8_character() -> None:
    for text in ("aé€😀" * 20, "😀" * 50):
        data = text.encode()
        for most in range(1, 60):
            assert decode_prefix(data, most) == text[:most]
    assert decode_prefix(b"\xff" * 100, 8) == "\\xff\\xff"
    assert decode_prefix(b"ab", 8) == "ab"
    assert decode_prefix(b"ab\xc3", 8) == "ab\\xc3"


def test_hex_view_of_a_record_matches_hexdump() -> None:
    assert hex_lines(bytes(range(0x41, 0x41 + 18))) == [
        "00000000  41 42 43 44 45 46 47 48  49 4a 4b 4c 4d 4e 4f 50  ABCDEFGHIJKLMNOP",
        "00000010  51 52                                             QR",
    ]


@pytest.mark.slow
def test_indenting_json_changes_only_whitespace() -> None:
    chance = random.Random(8)
    for _ in range(2_000):
        content = _content(chance, 0)
        if isinstance(content, dict | list):
            for separators in ((",", ":"), (" , ", " :\n")):
                text = json.dumps(content, separators=separators, ensure_ascii=chance.random() < 0.5)
                expected = json.dumps(json.loads(text), indent=2, ensure_ascii="\\u" in text)
                assert "\n".join(indent_json(text)) == expected
    assert indent_json('{"a":1.00,"a":1e400,"b":10000000000000000000000}') == [
        "{", '  "a": 1.00,', '  "a": 1e400,', '  "b": 10000000000000000000000', "}",
    ]  # fmt: skip


def _content(chance: random.Random, depth: int) -> object:
    kind = chance.randrange(6 if depth < 4 else 3)
    if kind == 0:
        return chance.choice([1, -1.5, True, None, 10**30])
    if kind < 3:
        return "".join(chance.choice('a"\\{}[],: \n\x00') for _ in range(chance.randrange(6)))
    if kind < 5:
        names = ["".join(chance.choice('ab":,{') for _ in range(3)) for _ in range(chance.randrange(4))]
        return {name: _content(chance, depth + 1) for name in names}
    return [_content(chance, depth + 1) for _ in range(chance.randrange(4))]


def test_json_detection_accepts_only_objects_and_arrays_of_limited_size() -> None:
    assert is_json(' {"a": NaN} ')
    for text in ("", "1", '"a"', "{", "[1,]", "x{}", "[" * 100_000):
        assert not is_json(text)
    assert not is_json('["' + "x" * MAX_JSON_LENGTH + '"]')
    deep = "[" * 900 + "]" * 900
    assert len(indent_json(deep)) == 1799
