"""Every key, in every form that ktui prints, finds exactly its own records, whichever library wrote it."""

import json
import struct
from base64 import b64encode
from collections.abc import Callable, Iterator, Sequence
from decimal import Decimal
from random import Random
from typing import Any, Final
from uuid import UUID

import msgpack
import pytest
from confluent_kafka.serialization import DoubleSerializer, IntegerSerializer, StringSerializer
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.data_formats import AUTO_FORMATS, TEXT_FORMATS
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import MaskRule, Masks
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.schemas import SchemaRegistry
from ktui.adapters.records.filters.key_words import quote
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.matching import matcher
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_spec import TailSpec
from tests.adapters.records.decoding.avro_samples import avro, framed
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.support.record_lines import fields_line, json_line, text_line
from tests.support.searches import key_option, offsets, search_with
from tests.tui.scripted_tail import record

Serializer = Callable[[Any], Any]
TYPES: Final[dict[str, tuple[Any, Callable[[Random], Any]]]] = {
    "int": ("int", lambda c: c.randint(-1, 1) * c.getrandbits(c.randint(8, 31))),
    "long": ("long", lambda c: c.getrandbits(c.randint(8, 63))),
    "double": ("double", lambda c: c.uniform(-1e4, 1e4)),
    "text": ("string", lambda c: "k" + "".join(c.choices("abc019-/é東\t", k=c.randint(1, 9)))),
    "uuid": ("string", lambda c: str(UUID(int=c.getrandbits(128), version=4))),
    "date": ({"type": "int", "connect.name": "io.debezium.time.Date"}, lambda c: c.randrange(30_000)),
    "decimal": (
        {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2},
        lambda c: Decimal(c.randint(-(10**8), 10**8)).scaleb(-2),
    ),
}
NATIVE: Final[dict[str, Serializer]] = {
    "int": IntegerSerializer(), "long": struct.Struct(">q").pack, "double": DoubleSerializer(),
    "text": StringSerializer(), "uuid": lambda text: UUID(text).bytes,
}  # fmt: skip
SCHEMALESS: Final[dict[str, Serializer]] = {
    "json": lambda key: json.dumps(key).encode(),
    "envelope": lambda key: json.dumps({"schema": None, "payload": key}).encode(),
    "struct": lambda key: f"Struct{{{','.join(f'{name}={value}' for name, value in key.items())}}}".encode(),
    "msgpack": msgpack.packb,
}
START_MS: Final = 1_790_000_040_000
WRAPPERS: Final = (
    b"",
    struct.pack(">q", START_MS),
    struct.pack(">qq", START_MS + 5, START_MS),
    struct.pack(">qi", START_MS, 0),
)
CASES: Final = [
    *((kind, name) for kind in NATIVE for name in ("native", "protobuf", "json-schema", *SCHEMALESS)),
    *((kind, name) for kind in TYPES for name in ("avro", "avro-scalar")),
]
SECRET: Final = "hush4711"


@pytest.fixture(scope="module")
def stub() -> Iterator[StubRegistry]:
    with StubRegistry() as registry:
        yield registry


def protobuf_serializer(kind: str, names: Sequence[str], stub: StubRegistry) -> Serializer:
    file = descriptor_pb2.FileDescriptorProto(name="key.proto", syntax="proto3")
    message = file.message_type.add(name="Key")
    for number, name in enumerate(names, 1):
        wire = {"int": "INT32", "long": "INT64", "double": "DOUBLE"}.get(
            kind if name == "id" else "", "STRING"
        )
        message.field.add(name=name, number=number, type=f"TYPE_{wire}")
    stub.add(1, b64encode(file.SerializeToString()).decode(), "PROTOBUF")
    pool = descriptor_pool.DescriptorPool()
    pool.Add(file)
    build = message_factory.GetMessageClass(pool.FindMessageTypeByName("Key"))
    return lambda key: framed(1, b"\0" + build(**key).SerializeToString())


def serializer(kind: str, name: str, names: Sequence[str], stub: StubRegistry) -> Serializer:
    schema = TYPES[kind][0]
    match name:
        case "native":
            return lambda key: NATIVE[kind](key["id"])
        case "protobuf":
            return protobuf_serializer(kind, names, stub)
        case "json-schema":
            stub.add(1, {"type": "object"}, "JSON")
            return lambda key: framed(1, json.dumps(key).encode())
        case "avro-scalar":
            stub.add(1, json.dumps(schema))
            return lambda key: framed(1, avro(schema, key["id"]))
        case "avro":
            fields = [
                {"name": each, "type": schema if each == "id" else ["null", "string"]} for each in names
            ]
            stub.add(1, whole := {"type": "record", "name": "Key", "fields": fields})
            return lambda key: framed(1, avro(whole, key))
    return SCHEMALESS[name]


async def printed_keys(one: Record, decoder: Decoder) -> set[str]:
    """Return the key in the console, and as text, a field and JSON on the command line."""
    texts = set()
    for decoder.formats in (TEXT_FORMATS, AUTO_FORMATS):
        await decoder.prepare([one])
        document = json.loads(json_line(one, decoder))
        texts.add(text_line(one, None, decoder).split("  ", 3)[3].removesuffix("  v\n"))
        texts.add(fields_line(one, "key", decoder)[:-1])
        for value in document["key"], document.get("decoded", {}).get("key", document["key"]):
            texts.add(value if isinstance(value, str) else json.dumps(value))
    texts.add(decoder.read_part(one, RecordPart.KEY).text)
    return {text[2:].rpartition(" (")[0] if text.startswith("▲") else text for text in texts}


@pytest.mark.slow
@pytest.mark.parametrize("seed", [0, *(pytest.param(n, marks=pytest.mark.extended) for n in range(1, 4))])
@pytest.mark.parametrize(("kind", "name"), CASES)
async def test_every_printed_form_of_a_key_finds_exactly_its_records_and_masks_hold(
    kind: str, name: str, seed: int, stub: StubRegistry, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(matcher, "_DECODED_FIRST", 1)  # The byte search must not skip a match either.
    chance = Random(f"{kind} {name} {seed}")
    rest = {"owner": SECRET} if name not in ("native", "avro-scalar") and chance.random() < 0.5 else {}
    write = serializer(kind, name, ["id", *rest], stub)
    registry = SchemaRegistry(stub.url)
    wrapper = WRAPPERS[(CASES.index((kind, name)) + seed) % len(WRAPPERS)]
    ids = [TYPES[kind][1](chance) for _ in range(12)] * 2
    records = [record(n, write({"id": each, **rest}) + wrapper, b"v") for n, each in enumerate(ids)]
    decoder = Decoder(registry)
    decoder.samples = (await search_with(TailSpec("orders"), records, None, registry)).view().samples
    for one in chance.sample(records, 2):
        wanted = ids[one.offset]
        known = json.dumps({**rest, "id": wanted}, default=str) if rest else str(wanted)
        for text in {known, *await printed_keys(one, decoder)}:
            console = TailSpec("orders", filter=parse_filter(f"key={quote(text)}", 0), formats=AUTO_FORMATS)
            for spec in key_option("orders", text), console:
                found = offsets(await search_with(spec, records, None, registry))
                assert found == [n for n, each in enumerate(ids) if each == wanted], (text, one.key)
    rules = (
        MaskRule(
            "orders", chance.choice([".owner", ".owner.string", "..owner"]) if rest else ".id", RecordPart.KEY
        ),
    )
    missed = await search_with(
        key_option("orders", "absent"), records, ConnectionConfig(mask_rules=rules), registry
    )
    for text in *await printed_keys(records[0], Decoder(registry, Masks(rules))), missed.view().hints[-1]:
        assert "***" in text
        assert (SECRET if rest else str(ids[0])) not in text
