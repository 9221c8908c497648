"""Unedited parts keep their bytes. Edits use the original encoding and are listed as differences."""

import io
import json
from collections.abc import Iterator

import fastavro
import pytest

from ktui.adapters.common.masking import MaskRule, Masks
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.resend.loader import create_resend_draft
from ktui.adapters.records.resend.parts import MAX_EDITABLE_BYTES, EditFormat
from tests.adapters.records.decoding.avro_samples import CONTENT, ORDER, avro, framed
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.adapters.records.resend.draft_helpers import changed, opened
from tests.support.records import record

ODD_HEADERS = (("n", None), ("raw", b"\0\xff"), ("raw", b"0x00ff"), ("a=b\x1b", b"two\nlines"), ("", b""))


@pytest.fixture(scope="module")
def stub() -> Iterator[StubRegistry]:
    with StubRegistry() as registry:
        registry.add(7, ORDER)
        registry.add(8, 'syntax = "proto3"; message A {} message B { int32 id = 1; }', "PROTOBUF")
        registry.add(9, ORDER)
        registry.responses["/schemas/ids/9"]["ruleSet"] = {
            "domainRules": [{"name": "hide", "type": "ENCRYPT"}]
        }
        yield registry


@pytest.mark.parametrize(
    "data",
    [
        None,
        b"",
        b"a\r\nb",
        b"\xff\0",
        b"\x1b[2J",
        b'{"a" :1.10,"a":"\xe2\x80\xae\x7f"}\n',
        b"[NaN]",
        b'["\xff"]',
    ],
)
async def test_unedited_record_is_resent_byte_for_byte_even_with_unprintable_content(
    data: bytes | None,
) -> None:
    draft = await opened(key=data, value=data, headers=ODD_HEADERS)
    assert all(text.replace("\n", "").isprintable() for text in draft.texts.values())
    edited = draft.apply_edits(draft.texts)
    assert edited.record is not None
    new = edited.record
    assert (new.key, new.value, new.headers, new.partition, edited.differences) == (
        data,
        data,
        ODD_HEADERS,
        4,
        (),
    )


@pytest.mark.parametrize(
    "value",
    [
        b'{"amount":194,"sum":1.10,"id":12345678901234567890}',
        b'{"amount": 194, "to": ["a, b:c"]}\n',
        b"amount 194",
    ],
)
async def test_editing_a_value_for_resend_keeps_the_formatting_of_the_unedited_text(value: bytes) -> None:
    edited = changed(await opened(value=value), "value", "194", "294")
    assert edited.record is not None
    assert edited.record.value == value.replace(b"194", b"294")


async def test_resend_diff_lists_each_changed_added_or_removed_field() -> None:
    draft = await opened(value=b'{"amount":194,"items":[{"n":1}],"gone":true}', headers=ODD_HEADERS)
    headers = draft.texts["headers"].removeprefix("n\n") + "\nfixed=yes"
    edited = draft.apply_edits(
        {"value": '{"amount":294,"items":[{"n":1.0},2]}', "headers": headers, "key": "c43"}
    )
    assert edited.differences == (
        "key: c42 → c43", "partition: 4 → chosen by key", "amount: 194 → 294", "items[0].n: 1 → 1.0",
        "items[1] added: 2",
        "gone removed", "header n removed", 'header fixed added: "yes"',
    )  # fmt: skip
    assert edited.record is not None
    assert (edited.record.headers, edited.record.partition) == ((*ODD_HEADERS[1:], ("fixed", b"yes")), None)


async def test_resend_allows_editing_a_binary_header_as_hex_but_not_editing_a_very_long_header() -> None:
    trace = ("trace", b"at a.b(C.java)\n" * 100)
    draft = await opened(headers=(("n", b"\0\3"), trace))
    assert draft.texts["headers"] == "n=0x0003\ntrace=<1,500 bytes, unchanged>"
    edited = changed(draft, "headers", "0003", "0004")
    assert edited.record is not None
    assert edited.record.headers == (("n", b"\0\4"), trace)
    assert "hex digits" in changed(draft, "headers", "0003", "003").faults["headers"]
    assert "too long to edit" in changed(draft, "headers", "trace", "other").faults["headers"]


async def test_binary_header_keeps_its_value_when_renamed_for_resend() -> None:
    new = changed(await opened(headers=(("n", b"\0\3"),)), "headers", "n=", "m=").record
    assert new is not None
    assert new.headers == (("m", b"\0\3"),)


async def test_long_headers_with_the_same_name_can_be_deleted_individually_before_resending() -> None:
    headers = (("trace", b"a" * 2_000), ("trace", b"b" * 2_000))
    draft = await opened(headers=headers)
    for line, header in zip(draft.texts["headers"].split("\n"), headers, strict=True):
        new = draft.apply_edits({"headers": line}).record
        assert new is not None
        assert new.headers == (header,)


@pytest.mark.parametrize(("old", "new"), [("194", "294"), ("-0", "0")])
async def test_resend_keeps_an_edit_even_if_the_parsed_json_is_unchanged(old: str, new: str) -> None:
    value = '{"a":194,"a":7,"b":-0}'
    edited = changed(await opened(value=value.encode()), "value", old, new)
    assert edited.record is not None
    assert (edited.record.value, bool(edited.differences)) == (value.replace(old, new).encode(), True)


async def test_resend_diff_shortens_a_long_key_or_value_to_the_part_that_changed() -> None:
    id = b"8a1c2f0e-0001-4d6b-9c55-0f3a7be2d910"
    draft = await opened(key=id, value=b'{"id":"%b"}' % id)
    assert changed(draft, "key", "910", "911").differences[0] == "key: …a7be2d910 → …a7be2d911"
    assert changed(draft, "value", "910", "911").differences == ('id: …a7be2d910" → …a7be2d911"',)


async def test_each_resend_validation_error_is_attached_to_its_field() -> None:
    draft = await opened(key=b"\xff")
    edited = draft.apply_edits({"key": "f", "value": '{\n"id": }', "headers": "x", "partition": "-1"})
    assert edited.record is None
    assert edited.faults.keys() == {"key", "value", "headers", "partition"}
    assert edited.faults["value"].startswith("invalid JSON at line 2")


@pytest.mark.parametrize("in_header", [False, True])
async def test_value_edited_for_resend_is_encoded_with_its_original_schema(
    stub: StubRegistry, in_header: bool
) -> None:
    before, headers = (b"", (("__value_schema_id", framed(7, b"")),)) if in_header else (framed(7, b""), ())
    draft = await opened(stub, value=before + avro(ORDER, CONTENT), headers=headers)
    edited = changed(draft, "value", "c42", "c43")
    assert edited.record is not None
    value = edited.record.value or b""
    assert (value[: len(before)], edited.record.headers, draft.value.is_exact) == (before, headers, True)
    read = fastavro.schemaless_reader(io.BytesIO(value[len(before) :]), ORDER, None)
    assert read == {**CONTENT, "customer": "c43"}
    assert "id: expected long" in changed(draft, "value", '"id": 7', '"id": "x"').faults["value"]
    assert draft.apply_edits({"value": json.dumps(json.loads(draft.value.text))}).differences == ()


@pytest.mark.slow
async def test_reencoding_a_protobuf_value_with_an_unknown_field_is_marked_as_lossy(
    stub: StubRegistry,
) -> None:
    second_message = b"\x02\x02"
    known = await opened(stub, value=framed(8, second_message + b"\x08\x05"))
    edited = changed(known, "value", "5", "6")
    assert edited.record is not None
    assert (edited.record.value, known.value.is_exact) == (framed(8, second_message + b"\x08\x06"), True)
    assert not (await opened(stub, value=framed(8, second_message + b"\x08\x05\x10\x01"))).value.is_exact


async def test_value_that_cannot_be_reencoded_is_resent_unchanged(stub: StubRegistry) -> None:
    masks = Masks((MaskRule("*"),))
    drafts = {
        "hide (ENCRYPT)": await opened(stub, value=framed(9, avro(ORDER, CONTENT))),
        "schema 99": await opened(stub, value=framed(99, avro(ORDER, CONTENT))),
        "no Schema Registry": await opened(value=framed(7, avro(ORDER, CONTENT))),
        "64 KiB": await opened(value=b"x" * (MAX_EDITABLE_BYTES + 1)),
        "masked": await create_resend_draft(record(), Decoder(masks=masks), None),
    }
    for why, draft in drafts.items():
        assert (draft.value.form, draft.value.text) == (EditFormat.FIXED, "")
        assert why in draft.value.note
        new = draft.apply_edits({"value": "other"}).record
        assert new is not None
        assert new.value == draft.original.value
