"""`ktui tail --json | jq | ktui produce --json`: an edit changes what was edited, and nothing else."""

import base64
import gzip
import io
import json
import random
import struct
import sys
from collections import Counter
from collections.abc import Callable, Iterator
from itertools import islice
from pathlib import Path
from typing import Any
from uuid import UUID

import cramjam
import fastavro
import msgpack
import pytest
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

from ktui.adapters.common.data_formats import AUTO_FORMATS, DataFormat, RecordFormats
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.masking import MaskRule, Masks
from ktui.adapters.common.schema_file import SchemaFile
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.protobuf_builtins import BUILTIN_DESCRIPTORS
from ktui.adapters.records.decoding.registry_client import RegistryClient
from ktui.adapters.records.decoding.schemas import SchemaRegistry
from ktui.adapters.records.encoding.topic_encoders import (
    TopicEncoders,
    fetch_latest_encoders,
    load_file_encoders,
)
from ktui.adapters.records.writing.lines import JsonLineParser
from ktui.adapters.records.writing.new_records import NewRecord
from ktui.tui.cli.records.tail_text import schema_hints
from tests.adapters.records.decoding.stub_registry import CONFLUENT_8, StubRegistry
from tests.adapters.records.matching.encoded_values import envelope
from tests.adapters.records.writing.singly import parse_line
from tests.support.random_schemas import GeneratedSchema, schemas, without_logical
from tests.support.record_lines import json_line
from tests.support.records import record

HEADERS = (("a", b"\xff"), ("a", None))
PREFIX = b"\0\0\0\0\7"
MARK = "edited"
FREE_TEXTS = ("Zürich \U0001f680", '{"a": 1}', "\0\x1b[2J\x7f")
"""Generated texts that are neither enum symbols nor values of a logical type."""
Place = tuple[Any, ...]


@pytest.fixture
def stub() -> Iterator[StubRegistry]:
    with StubRegistry(CONFLUENT_8) as registry:
        yield registry


def like_jq(line: str) -> Any:
    """Parse a line as jq 1.6 prints it with -S: with sorted fields, and every number rounded to a float."""

    def number(text: str) -> object:
        value = max(-sys.float_info.max, min(float(text), sys.float_info.max))
        return int(value) if value.is_integer() and abs(value) < 2**53 else value

    return json.loads(
        line, parse_int=number, parse_float=number, object_pairs_hook=lambda pairs: dict(sorted(pairs))
    )


def produce(line: Any, encoders: TopicEncoders | None = None) -> NewRecord:
    written = parse_line(JsonLineParser(encoders=encoders), json.dumps(line).encode(), 1)
    assert written is not None
    return written


def leaves(content: Any, place: Place = ()) -> Iterator[tuple[Place, Any]]:
    if isinstance(content, dict | list | tuple) and content:
        for step, inner in content.items() if isinstance(content, dict) else enumerate(content):
            yield from leaves(inner, (*place, step))
    else:
        yield place, content


def put(content: Any, place: Place, value: object) -> None:
    for step in place[:-1]:
        content = content[step]
    content[place[-1]] = value


def changes(before: Any, after: Any) -> list[Any]:
    """Return the new value of each leaf that differs, or None if it is gone."""
    old = dict(leaves(before))
    new = dict(leaves(after))
    return [new.get(place) for place in old | new if repr(old.get(place, ...)) != repr(new.get(place, ...))]


def edit_one(chance: random.Random, decoded: Any, part: str, texts: tuple[str, ...]) -> bool:
    """Replace one of the texts or a small number with a value that no generator has. Return False if there is none."""
    found = [
        (place, MARK if isinstance(value, str) else 77)
        for place, value in leaves(decoded[part], (part,))
        if place[-1] != "@type" and (value in texts or (type(value) is int and 0 < value < 6))
    ]
    if found:
        put(decoded, *chance.choice(found))
    return bool(found)


def assert_one_change(before: Any, after: Any) -> None:
    assert changes(before, after) in ([MARK], [MARK.encode()], [77], ["77"]), (before, after)


def read_avro(made: GeneratedSchema, payload: bytes) -> Any:
    """Decode with fastavro alone. Each branch of a union becomes a record, so that it shows in the result."""
    names = iter(range(10_000))

    def boxed(node: Any) -> Any:
        if isinstance(node, list):
            return [
                {
                    "type": "record",
                    "name": f"B{next(names)}",
                    "fields": [{"name": f"b{at}", "type": boxed(each)}],
                }
                for at, each in enumerate(node)
            ]
        if not isinstance(node, dict):
            return node
        inner = {key: boxed(node[key]) for key in ("items", "values") if key in node}
        if "fields" in node:
            inner["fields"] = [{**field, "type": boxed(field["type"])} for field in node["fields"]]
        return node | inner

    source = io.BytesIO(payload)
    content = fastavro.schemaless_reader(source, boxed(without_logical(json.loads(made.schema))), None)
    assert not source.read()
    return content


def read_protobuf(made: GeneratedSchema, payload: bytes) -> Any:
    """Decode with the producer's schema and protobuf alone, showing only the fields that are present."""
    pool = descriptor_pool.DescriptorPool()
    for serialized in (*BUILTIN_DESCRIPTORS.values(), base64.b64decode(made.schema)):
        pool.AddSerializedFile(serialized)
    index, start = (payload[1] // 2, 2) if payload[0] else (0, 1)

    def plain(value: Any) -> Any:
        if hasattr(value, "ListFields"):
            unknown = type(value).FromString(value.SerializeToString())
            for field, _ in value.ListFields():
                unknown.ClearField(field.name)
            return {field.name: plain(inner) for field, inner in value.ListFields()} | {
                "?": unknown.SerializeToString()
            }
        if hasattr(value, "items"):
            return {key: plain(inner) for key, inner in value.items()}
        return [plain(inner) for inner in value] if hasattr(value, "extend") else value

    return plain(
        message_factory.GetMessageClass(pool.FindMessageTypeByName(f"shop.M{index}")).FromString(
            payload[start:]
        )
    )


def read_json(_: object, payload: bytes) -> Any:
    return json.loads(payload, parse_float=str)


def older(chance: random.Random, made: GeneratedSchema) -> GeneratedSchema:
    """Return a Protobuf schema without some of its fields."""
    if made.kind != "PROTOBUF":
        return made
    file = descriptor_pb2.FileDescriptorProto.FromString(base64.b64decode(made.schema))
    for message in file.message_type:
        del message.field[chance.randrange(len(message.field) - 1)]
    return made._replace(schema=base64.b64encode(file.SerializeToString()).decode())


READERS: dict[str, Callable[[Any, bytes], Any]] = {
    "AVRO": read_avro,
    "PROTOBUF": read_protobuf,
    "JSON": read_json,
}


@pytest.mark.slow
@pytest.mark.parametrize("count", [90, pytest.param(1500, marks=pytest.mark.extended)])
async def test_editing_one_field_changes_nothing_else_even_if_the_producer_has_a_newer_schema(
    stub: StubRegistry, count: int
) -> None:
    chance = random.Random(4711)
    outcomes = Counter[str]()
    for made in islice(schemas(chance), count):
        ours = older(chance, made)
        part = chance.choice(("key", "value"))
        stub.add(7, ours.schema, ours.kind)
        stub.add_subject("new-value", ours.schema, kind=ours.kind)
        stub.responses["/subjects/new-value/versions/latest"] |= {"id": 7}
        encoders = TopicEncoders(**{part: fetch_latest_encoders(RegistryClient(stub.url, 5), "new").value})
        decoder = Decoder(SchemaRegistry(stub.url))
        for payload in [made.payload(chance) for _ in range(12)]:
            one = record(**{"key": b"k", "value": b"v", part: PREFIX + payload}, headers=HEADERS)
            await decoder.prepare([one])
            line = chance.choice((json.loads, like_jq))(json_line(one, decoder))
            if "Infinity" in json.dumps(line["decoded"][part]) and made.kind == "JSON":
                continue  # Python turns 1e400 into invalid JSON.
            unedited = NewRecord(one.value, one.key, HEADERS)
            assert produce(line, encoders) == unedited
            if not edit_one(chance, line["decoded"], part, FREE_TEXTS):
                continue
            with pytest.raises(ConfigError, match="was edited, but ktui has no schema"):
                produce(line)
            try:
                written = produce(line, encoders)
            except ConfigError as refusal:
                if not str(refusal).startswith(f"line 1: invalid {part}: "):
                    raise
                outcomes[f"refused {made.kind}"] += 1
                continue
            data = getattr(written, part)
            assert written == unedited._replace(**{part: PREFIX + data[5:]})
            assert_one_change(READERS[made.kind](made, payload), READERS[made.kind](made, data[5:]))
            outcomes[made.kind] += 1
            outcomes["newer"] += f"{part}_has_unknown_fields" in line["decoded"]
    assert outcomes["newer"] > count / 10, outcomes
    assert all(outcomes[kind] > max(count / 5, 2 * outcomes[f"refused {kind}"]) for kind in READERS), outcomes


def document(chance: random.Random, depth: int, scalars: tuple[object, ...]) -> Any:
    fields = {"name": "c42", "count": 3, "id": 2**60 + chance.randrange(99), "other": chance.choice(scalars)}
    return fields | ({"items": [document(chance, depth - 1, scalars) for _ in range(2)]} if depth else {})


def json_bytes(chance: random.Random) -> bytes:
    content = document(chance, 2, (1.5, None, "é/", -0.0, []))
    return json.dumps(content, indent=chance.choice((None, 1))).replace("1.5", "1.50").encode()


def msgpack_bytes(chance: random.Random) -> bytes:
    scalars = (b"\xff", b"x", 0.1, float("nan"), msgpack.Timestamp(1, 2), msgpack.ExtType(1, b"x"), {7: None})
    return bytes(msgpack.packb(document(chance, 2, scalars), use_single_float=chance.random() < 0.5))


def unpack(data: bytes) -> Any:
    return msgpack.unpackb(data, strict_map_key=False)


FORMATS: dict[str, tuple[Callable[[random.Random], bytes], Callable[[bytes], Any]]] = {
    "json": (json_bytes, lambda data: data.split()),
    "msgpack": (msgpack_bytes, unpack),
    "gzip": (lambda chance: gzip.compress(json_bytes(chance)), lambda data: gzip.decompress(data).split()),
    "zstd": (
        lambda chance: bytes(cramjam.zstd.compress(msgpack_bytes(chance))),
        lambda data: unpack(bytes(cramjam.zstd.decompress(data))),
    ),
    "auto": (lambda chance: envelope(chance.randrange(10**10), 1, "c42"), json.loads),
}


@pytest.mark.slow
@pytest.mark.parametrize("part", ["key", "value"])
@pytest.mark.parametrize("name", FORMATS)
def test_editing_one_field_in_a_format_changes_nothing_else(name: str, part: str) -> None:
    """JSON is compared word by word, so that its escapes and digits count."""
    chance = random.Random(4711)
    create, read = FORMATS[name]
    decoder = Decoder(formats=RecordFormats(**{part: DataFormat(name)}))
    for _ in range(40):
        data = create(chance)
        line = chance.choice((json.loads, like_jq))(json_line(record(**{part: data}), decoder))
        assert getattr(produce(line), part) == getattr(produce(without_digests(line)), part) == data
        assert edit_one(chance, line["decoded"], part, ("c42",))
        (changed,) = changes(read(data), read(getattr(produce(line), part)))
        assert changed in (MARK, 77, b'"edited",', b"77,")
        with pytest.raises(ConfigError, match="ktui cannot tell which one to write"):
            produce(without_digests(line))


def without_digests(line: Any) -> Any:
    """Return a line as release 0.7.0 wrote it."""
    added = ("_digest", "_has_unknown_fields")
    return line | {
        "decoded": {name: value for name, value in line["decoded"].items() if not name.endswith(added)}
    }


@pytest.mark.parametrize(
    ("form", "data", "edited", "written"),
    [
        ("int64", struct.pack(">q", 2**60 + 1), 2**60 + 2, struct.pack(">q", 2**60 + 2)),
        ("int32", bytes(4), 2**31, "expected int32"),
        ("float32", struct.pack(">f", 0.1), 2, struct.pack(">f", 2)),
        ("uuid", UUID(int=1).bytes, str(UUID(int=2)), UUID(int=2).bytes),
        ("hex", b"\xff\x01", "ff 02", b"\xff\x02"),
        ("auto", b"\xff\x01\x02", "0xff03", b"\xff\x03"),
        ("windowed", b"c42" + struct.pack(">q", 2 * 10**12), "c43", 'cannot encode the format "windowed"'),
        ("msgpack", msgpack.packb([b"\xff"]), ["/g=="], "cannot write MessagePack's binary"),
        ("json", b'{"a": "ann", "b": [ ], "a": "ann"}', {"a": "x", "b": [1]}, b'{ "b": [1], "a": "x"}'),
        ("auto", envelope(5, 1, "a"), {"total": 1.5}, "cannot write Connect's binary decimals"),
        ("auto", envelope(5, 1, "a"), {"new": 1}, "the envelope's schema has no such field"),
    ],
)
def test_replaced_key_is_written_in_its_format_or_refused(
    form: str, data: bytes, edited: object, written: bytes | str
) -> None:
    line = json.loads(json_line(record(key=data), Decoder(formats=RecordFormats(DataFormat(form)))))
    assert produce(without_digests(line)).key == data
    line["decoded"]["key"] = edited
    if isinstance(written, bytes):
        assert produce(line).key == written
    else:
        with pytest.raises(ConfigError, match=written):
            produce(line)


@pytest.mark.slow
def test_every_detected_key_format_is_copied_unedited_with_and_without_a_digest() -> None:
    chance = random.Random(4711)
    decoder = Decoder(formats=AUTO_FORMATS)
    for _ in range(1_000):
        key = chance.choice((b"", b"berlin-shelf")) + chance.randbytes(chance.choice((1, 3, 4, 8, 16)))
        line = {"decoded": {}} | like_jq(json_line(record(key=key), decoder))
        assert produce(line).key == produce(without_digests(line)).key == key


class Files:
    """Exports and produces records with schema files."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self.decoder = Decoder()

    def _file(self, schema: Any) -> SchemaFile:
        is_proto = isinstance(schema, str)
        suffix = "proto" if is_proto else "avsc" if "fields" in schema else "json"
        path = self._directory / f"{len(list(self._directory.iterdir()))}.{suffix}"
        path.write_text(f'syntax = "proto3"; {schema}' if is_proto else json.dumps(schema))
        return SchemaFile("*", str(path), None)

    async def export(self, schema: Any, value: bytes) -> Any:
        self.decoder = Decoder(SchemaRegistry(None, files=[self._file(schema)]))
        await self.decoder.prepare([record(value=value)])
        return json.loads(json_line(record(value=value), self.decoder))

    def produce(self, schema: Any, line: Any) -> bytes | None:
        return produce(line, load_file_encoders([self._file(schema)], "new")).value


@pytest.fixture
def files(tmp_path: Path) -> Files:
    return Files(tmp_path)


def avro(**fields: object) -> dict[str, Any]:
    return {
        "type": "record",
        "name": "Order",
        "fields": [{"name": name, "type": kind} for name, kind in fields.items()],
    }


ORDER = "message Order { string id = 1; string status = 2; }"
NEWER = "message Order { string id = 1; string status = 2; string coupon = 5; }"
RENUMBERED = "message Order { string id = 2; string status = 1; }"
PAID = b"\x0a\x02o7\x12\x04PAID"
COUPON = b"\x2a\x06WINTER"


@pytest.mark.parametrize("prefix", [b"", PREFIX + b"\0"])
async def test_edit_keeps_the_schema_id_and_a_field_that_the_schema_file_lacks(
    files: Files, prefix: bytes
) -> None:
    line = await files.export(ORDER, prefix + PAID + COUPON)
    assert files.produce(NEWER, line) == prefix + PAID + COUPON
    line["decoded"]["value"]["status"] = "SENT"
    assert files.produce(ORDER, line) == prefix + PAID.replace(b"PAID", b"SENT") + COUPON


async def test_tail_names_the_message_that_lacks_fields(files: Files) -> None:
    assert "value_has_unknown_fields" not in (await files.export(ORDER, PAID))["decoded"]
    assert not list(schema_hints(files.decoder))
    assert (await files.export(ORDER, PAID + COUPON))["decoded"]["value_has_unknown_fields"] is True
    (hint,) = schema_hints(files.decoder)
    assert hint.startswith("Some values have fields that Order lacks")


@pytest.mark.slow
async def test_copy_to_another_layout_is_refused_only_if_it_would_lose_data(files: Files) -> None:
    assert files.produce(RENUMBERED, await files.export(ORDER, PAID)) == b"\x0a\x04PAID\x12\x02o7"
    with pytest.raises(ConfigError, match="has fields that its schema lacks"):
        files.produce(RENUMBERED, await files.export(ORDER, PAID + COUPON))
    source = avro(id="long", name="string")
    target = avro(name="string", id="long")
    with pytest.raises(ConfigError, match="has text that is not UTF-8"):
        files.produce(target, await files.export(source, b"\x02\x02\xff"))
    assert files.produce(target, await files.export(source, b"\x02\x08\\xff")) == b"\x08\\xff\x02"
    large = b"\xaa\x84\xcc\xde\x8f\xbd\x88\xa2\x22"
    line = await files.export(source, large + b"\x02a")
    assert files.produce(target, line) == b"\x02a" + large
    with pytest.raises(ConfigError, match="the pipeline rounded large numbers"):
        files.produce(target, like_jq(json.dumps(line)))


LARGE_ID = 1234567890123456789


@pytest.mark.parametrize(
    "edit",
    [
        lambda order: {"order_id": order["id"]},
        lambda order: order | {"parent": [order["id"]]},
        lambda order: order | {"id": repr(order["id"])},
        lambda order: order | {"name": f"order-{order['id']}"},
    ],
    ids=["rename", "copy", "quote", "interpolate"],
)
def test_edit_that_moves_a_large_number_is_refused_only_if_it_was_rounded(edit: Callable[[Any], Any]) -> None:
    decoder = Decoder(formats=RecordFormats(value=DataFormat("json")))
    text = json_line(record(value=b'{"id":%d}' % LARGE_ID), decoder)
    exact = json.loads(text)
    rounded = like_jq(text)
    for line in (exact, rounded):
        line["decoded"]["value"] = edit(line["decoded"]["value"])
    assert json.loads(produce(exact).value or b"") == edit({"id": LARGE_ID})
    with pytest.raises(ConfigError, match="rounded a large number that the edit moves or copies"):
        produce(rounded)


@pytest.mark.parametrize(
    ("parse", "stored", "new"),
    [
        (like_jq, "1.00000000000000000001", 1),
        (like_jq, str(LARGE_ID), 1799149603228000),
        (json.loads, str(2**53 + 1), 2**53),
    ],
)
def test_new_number_is_not_mistaken_for_a_rounded_one(
    parse: Callable[[str], Any], stored: str, new: int
) -> None:
    decoder = Decoder(formats=RecordFormats(value=DataFormat("json")))
    line = parse(json_line(record(value=f'{{"a":{stored}}}'.encode()), decoder))
    line["decoded"]["value"]["b"] = new
    assert produce(line).value == f'{{"a":{stored},"b":{new}}}'.encode()


@pytest.mark.parametrize("has_schema", [False, True])
async def test_rounded_number_is_not_copied_to_the_key_or_a_header(files: Files, has_schema: bool) -> None:
    schema = {"type": "object"}
    value = b'{"id":%d,"micros":1799149603228001}' % LARGE_ID
    if has_schema:
        text = json.dumps(await files.export(schema, value))
    else:
        text = json_line(record(value=value), Decoder(formats=RecordFormats(value=DataFormat("json"))))

    def write(line: Any) -> bytes | None:
        return files.produce(schema, line) if has_schema else produce(line).value

    line = like_jq(text)
    for key in (str(LARGE_ID), "1799149603228001"):
        assert write(line | {"key": key}) == value
    rounded = "1234567890123456800"
    assert write(json.loads(text) | {"key": rounded}) == value
    for edit in ({"key": rounded}, {"headers": [["source", f"order-{rounded}"]]}):
        with pytest.raises(ConfigError, match="invalid key or header: the pipeline rounded"):
            write(line | edit)
    del line["decoded"]["value"]["id"]
    assert write(line | {"key": str(LARGE_ID)}) == b'{"micros":1799149603228001}'
    with pytest.raises(ConfigError, match="invalid key or header: the pipeline rounded"):
        write(line | {"key": rounded})


def test_edit_of_a_value_that_its_format_could_not_decode_says_how_to_skip_it() -> None:
    line = json.loads(
        json_line(record(value=b"{oops"), Decoder(formats=RecordFormats(value=DataFormat("json"))))
    )
    line["decoded"]["value"] = {"state": "PAID"}
    with pytest.raises(ConfigError, match=r"could not be decoded .*`if \.decoded\.value then"):
        produce(line)


async def test_rounded_number_is_not_copied_to_another_field_of_a_schema(files: Files) -> None:
    schema = {"type": "object"}
    line = like_jq(json.dumps(await files.export(schema, b'{"id":%d,"parent":1}' % LARGE_ID)))
    line["decoded"]["value"]["parent"] = line["decoded"]["value"]["id"]
    with pytest.raises(ConfigError, match="rounded a large number that the edit moves or copies"):
        files.produce(schema, line)


async def test_field_that_an_edit_removes_is_not_copied_to_a_schema_that_lacks_it(files: Files) -> None:
    line = await files.export(NEWER, PAID + COUPON)
    del line["decoded"]["value"]["coupon"]
    assert files.produce(ORDER, line) == files.produce(NEWER, line) == PAID


@pytest.mark.slow
async def test_unknown_fields_move_with_their_list_item(files: Files) -> None:
    schema = "message Cart { repeated Item items = 1; } message Item { string sku = 1; int32 n = 2; }"
    first = b"\x0a\x07\x0a\x01a\x10\x01\x28\x01"
    second = b"\x0a\x07\x0a\x01b\x10\x01\x28\x02"
    line = await files.export(schema, first + second)
    line["decoded"]["value"]["items"] = [{"sku": "b", "n": 9}, {"sku": "a", "n": 9}]
    assert files.produce(schema, line) == (second + first).replace(b"\x10\x01", b"\x10\x09")
    line["decoded"]["value"]["items"] = [{"sku": "b", "n": 1}]
    assert files.produce(schema, line) == second
    line["decoded"]["value"]["items"] = [{"sku": "c", "n": 1}]
    with pytest.raises(ConfigError, match=r"items\[0\]: the edit would lose data"):
        files.produce(schema, line)


async def test_edit_keeps_the_branch_of_an_avro_union_unless_it_names_another(files: Files) -> None:
    schema = avro(n=["null", "int", "long"], name="string")
    line = await files.export(schema, b"\x04\x0a\x02a")
    for value, written in ((5, b"\x04\x0a"), (6, b"\x04\x0c"), ({"int": 5}, b"\x02\x0a"), (None, b"\0")):
        line["decoded"]["value"] = {"n": value, "name": "b"}
        assert files.produce(schema, line) == written + b"\x02b"


@pytest.mark.parametrize(
    ("schema", "value"),
    [
        ({"type": "object"}, b'{"status": "PAID"}'),
        (ORDER, PAID + COUPON),
        (avro(status="string"), b"\x08PAID"),
    ],
)
async def test_edit_of_the_bytes_is_written_unless_the_decoded_copy_was_edited_too(
    files: Files, schema: Any, value: bytes
) -> None:
    line = await files.export(schema, value)
    assert files.produce(schema, without_digests(line)) == produce(without_digests(line)).value == value
    assert files.produce(schema, line | {"value": None}) is None
    with pytest.raises(ConfigError, match="line 1: "):
        files.produce(schema, line | {"value": line["value"][:-1]})
    line["value"] = line["value"].replace("PAID", "SENT")
    assert files.produce(schema, line) == produce(line).value == value.replace(b"PAID", b"SENT")
    with pytest.raises(ConfigError, match="ktui cannot tell which one to write"):
        files.produce(schema, without_digests(line))
    line["decoded"]["value"]["status"] = "LOST"
    with pytest.raises(ConfigError, match=r'both "value" and "decoded\.value" were edited'):
        files.produce(schema, line)


@pytest.mark.slow
async def test_json_that_replaces_the_bytes_is_encoded_unless_they_had_unknown_fields(files: Files) -> None:
    line = await files.export(ORDER, PAID)
    assert files.produce(ORDER, line | {"value": {"id": "o8"}}) == b"\x0a\x02o8"
    line = await files.export(ORDER, PAID + COUPON)
    for value in ({"id": "o8"}, '{"id": "o8"}'):
        with pytest.raises(ConfigError, match="would lose unknown fields"):
            files.produce(ORDER, line | {"value": value})


async def test_edited_bytes_are_refused_for_a_schema_with_another_layout(files: Files) -> None:
    line = await files.export(ORDER, PAID)
    line["value"] = line["value"].replace("PAID", "SENT")
    with pytest.raises(ConfigError, match="its bytes do not match the schema of the target topic"):
        files.produce(RENUMBERED, line)


@pytest.mark.parametrize("value", [b'{"email": "ann", "id": 1}', b"ann", PREFIX + b"\x06ann", None])
@pytest.mark.parametrize("field", ["value", "headers"])
def test_edit_of_a_decoded_copy_that_tail_did_not_write_is_refused(field: str, value: bytes | None) -> None:
    line = json.loads(json_line(record(value=value))) | {"decoded": {field: {"email": "hidden"}}}
    with pytest.raises(ConfigError, match=r"cannot tell which one to write|would be lost"):
        produce(line)


@pytest.mark.parametrize(
    ("value", "advice"), [(b'{"id": 1}', "--value-format json"), (None, "if .value then")]
)
def test_edit_of_an_undecoded_value_says_how_to_decode_or_skip_it(value: bytes | None, advice: str) -> None:
    line = json.loads(json_line(record(value=value))) | {"decoded": {"value": {"state": "PAID"}}}
    with pytest.raises(ConfigError, match=advice):
        produce(line)


def test_edited_header_is_written_beside_an_unedited_value() -> None:
    value = gzip.compress(b"{}", 1)
    line = json.loads(json_line(record(value=value, headers=HEADERS), Decoder(formats=AUTO_FORMATS)))
    line["headers"][1][1] = "new"
    assert (produce(line).value, produce(line).headers) == (value, (HEADERS[0], ("a", b"new")))


@pytest.mark.parametrize("part", RecordPart)
def test_exported_line_does_not_depend_on_a_masked_field(part: RecordPart) -> None:
    formats = RecordFormats(DataFormat.JSON, DataFormat.JSON)
    decoder = Decoder(masks=Masks([MaskRule("orders", ".pin", part)]), formats=formats)
    lines = {json_line(record(**{part: b'{"pin": %d}' % pin}), decoder) for pin in (1111, 2222)}
    assert len(lines) == 1
