"""Hexadecimal digits find the key that displays them, or put the miss in doubt and lead to a filter that does."""

import hashlib
from uuid import UUID

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.data_formats import DataFormat, RecordFormats
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import MaskRule
from ktui.adapters.records.matching import matcher
from tests.support.searches import key_option, offsets, search, search_with
from tests.tui.scripted_tail import record

KEYS = {
    "ids": [bytes.fromhex(f"{0x65A1F0C2 + 7 * n:08x}e4b0a1d2c3{0x345480 + n:06x}") for n in range(100)],
    "sha": [hashlib.sha256(b"%d" % n).digest() for n in range(100)],
    "md5": [hashlib.md5(b"%d" % n).digest() for n in range(100)],
    "longs": [(0x123400 + n).to_bytes(8) for n in range(100)],
    "windows": [hashlib.sha1(b"%d" % n).digest() + (1_790_000_040_000).to_bytes(8) for n in range(100)],
}
IDS, SHA, MD5, WINDOWED = (KEYS[name][77].hex() for name in ("ids", "sha", "md5", "windows"))


@pytest.fixture(autouse=True)
def _skip_batches(monkeypatch):
    monkeypatch.setattr(matcher, "_DECODED_FIRST", 1)


def records(name):
    return [record(n, key, b"v") for n, key in enumerate(KEYS[name])]


@pytest.mark.parametrize(
    ("name", "text", "form"),
    [
        ("ids", f"key*={IDS[-6:]}", "hex"),
        ("ids", f"key*={IDS[-5:].upper()}", "hex"),
        ("ids", f"key*=0x{IDS[-6:]}", "auto"),
        ("ids", f"0x{IDS[-6:]}", "auto"),
        ("ids", f'key*="0x{KEYS["ids"][77][-3:].hex(" ")}"', "auto"),
        ("ids", f"key*=0x{KEYS['ids'][77][-3:].hex(':')}", "auto"),
        ("ids", f'key*="0x{KEYS["ids"][77][-3:].hex(" ").replace(" ", " 0x")}"', "auto"),
        ("ids", f"key~0x{IDS[-6:]}", "auto"),
        ("sha", f"key^={SHA[:10]}", "auto"),
        ("sha", SHA[11:23].upper(), "auto"),
        ("md5", f"key^=0x{MD5[:10]}", "auto"),
        ("md5", MD5, "auto"),
        ("md5", str(UUID(MD5)).upper(), "auto"),
        ("md5", f"key*={UUID(MD5)}", "hex"),
        ("longs", "key*=0x12344d", "auto"),
        ("ids", f"0x…{IDS[-4:]}", "auto"),
        ("ids", f"key^=0x…{IDS[-6:]}", "auto"),
        ("sha", f"0x{SHA[:12]}…", "auto"),
        ("sha", f"key^=0x{SHA[:5]}…{SHA[-5:]}", "auto"),
        ("sha", f"0x…{SHA[11:15]}…", "auto"),
        ("sha", f"…{SHA[9:16]}…{SHA[-6:]}", "auto"),
        ("windows", f"key*=0x{WINDOWED[7:14]}", "auto"),
    ],
)
async def test_hexadecimal_that_is_asked_for_ignores_the_notation(name, text, form):
    run = await search(text, records(name), RecordFormats(DataFormat(form)))
    assert (offsets(run), run.view().has_undecoded) == ([77], False)


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("ids", f"key*={IDS[-6:]}"),
        ("ids", f"key~{IDS[-6:]}"),
        ("ids", f"…{IDS[-6:]}"),
        ("sha", f"key=…{SHA[9:12]}…{SHA[41:44]}…"),
        ("sha", SHA[:7]),
        ("sha", f"key^={SHA[:7]}"),
        ("sha", f"key={SHA[:7]}"),
        ("md5", MD5[5:12]),  # The key is displayed with a dash among these.
    ],
)
async def test_miss_is_incomplete_if_a_key_displays_the_digits_and_the_hint_finds_it(name, text):
    view = (run := await search(text, records(name))).view()
    assert (offsets(run), view.has_undecoded) == ([], True)
    (hint,) = view.hints
    assert offsets(await search(hint.partition("use the filter ")[2], records(name))) == [77]


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("ids", f"key*={IDS[-5:]}"),
        ("ids", "key*=abcdef"),
        ("sha", f"key*=0x…{SHA[-6:]}…{SHA[9:16]}"),
        ("sha", f"key^=0x{SHA[2:8]}…{SHA[-6:]}"),
        ("ids", "key*=0x4b0a"),  # These are halves of three bytes.
        ("ids", f"key^={IDS[-6:]}"),
        ("ids", f"0x{IDS[-4:]}"),
        ("longs", "key*=12344d"),
        ("windows", f"key*=0x{WINDOWED[-10:]}"),
    ],
)
async def test_digits_that_are_few_absent_or_not_displayed_leave_a_miss_complete(name, text):
    run = await search(text, records(name))
    assert (offsets(run), run.view().has_undecoded) == ([], False)


@pytest.mark.parametrize(("name", "seeks_digits"), [("longs", False), ("ids", True)])
async def test_whole_number_is_not_sought_as_hexadecimal_among_integer_keys(monkeypatch, name, seeks_digits):
    needles = set()
    monkeypatch.setattr(matcher, "find_last", lambda _data, needle, *_: needles.add(needle) or -1)
    await search("key=12345678", records(name))
    assert (bytes.fromhex("12345678") in needles) is seeks_digits


async def test_digits_in_a_key_cast_no_doubt_on_a_match_or_a_negation():
    found = await search(SHA[:7], [*records("sha"), record(100, b"k", SHA[:7].encode())])
    assert (offsets(found), found.view().has_undecoded) == ([100], False)
    negated = await search(f"not key*={SHA[:7]}", records("sha"))
    assert (len(offsets(negated)), negated.view().has_undecoded) == (100, False)


@pytest.mark.parametrize("form", [None, "hex"])
async def test_whole_key_ignores_the_notation(form):
    spec = key_option("orders", f"0X{KEYS['ids'][77].hex('-', 4).upper()}", form)
    assert offsets(await search_with(spec, records("ids"), None, None)) == [77]


async def test_hint_does_not_show_a_masked_key():
    target = ConnectionConfig(mask_rules=(MaskRule("orders", ".id", RecordPart.KEY),))
    (hint,) = (await search(f"key*={IDS[-6:]}", records("ids"), target=target)).view().hints
    assert "***" in hint
    assert IDS[:8] not in hint


async def test_hint_does_not_suggest_the_format_that_is_already_set():
    run = await search("key*=ffeedd", records("ids"), RecordFormats(DataFormat.HEX))
    assert not [hint for hint in run.view().hints if "To search" in hint]
