"""Field filters agree with a reference evaluator. It parses nothing: each value is generated with its meaning."""

import json
import operator
import re
from datetime import UTC, datetime, timedelta, timezone
from fractions import Fraction
from random import Random
from typing import Any, NamedTuple

import pytest
from google.protobuf.timestamp_pb2 import Timestamp

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.data_formats import AUTO_FORMATS, TEXT_FORMATS
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.matching import matcher
from ktui.adapters.records.reading.context import TailContext
from tests.adapters.records.decoding.avro_samples import avro, framed
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.support.searches import offsets, search
from tests.support.sweeps import sweep
from tests.tui.scripted_tail import record

OPERATORS = {
    "=": operator.eq, "!=": operator.ne, "<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge,
}  # fmt: skip
TEN_O_CLOCK_NS = int(datetime(2026, 3, 1, 10, tzinfo=UTC).timestamp()) * 10**9
INSTANTS = [TEN_O_CLOCK_NS + step for step in (-1800 * 10**9, -1, 0, 1, 1000, 5 * 10**8, 3600 * 10**9)]
WORDS = ["NONE", "none", "vip", "eu", "true", "null"]


class Sample(NamedTuple):
    """A JSON value or a literal, with what it means as each type."""

    written: Any
    means: dict[str, Any]


def iso(chance: Random, ns: int) -> str:
    zone = timezone(timedelta(minutes=chance.choice([0, 0, 120, -300, 345, -660])))
    text = datetime.fromtimestamp(ns // 10**9, zone).isoformat(chance.choice("T "))
    fraction = f".{ns % 10**9:09}"
    fraction = chance.choice([fraction, fraction.rstrip("0").rstrip(".")])
    offsets = [text[19:], text[19:].replace(":", ""), *(["Z", "", "Z[UTC]"] if zone == UTC else [])]
    return text[:19] + fraction + chance.choice(offsets)


def random_value(chance: Random) -> Sample:
    ns = chance.choice(INSTANTS)
    word = chance.choice(WORDS)
    amount = Fraction(chance.choice([-3, 19, 40, 200]), 2)
    epoch = ns // chance.choice([unit for unit in (1, 10**3, 10**6, 10**9) if ns % unit == 0])
    return chance.choice([
        Sample(iso(chance, ns), {"time": ns}),
        Sample(chance.choice([epoch, str(epoch)]), {"time": ns, "number": epoch}),
        Sample(chance.choice([float(amount), f"{float(amount):.2f}"]), {"number": amount}),
        Sample(word, {"text": word}),
        chance.choice([Sample(True, {"bool": True}), Sample(False, {"bool": False}), Sample({"a": 1}, {})]),
        Sample(None, {}),
    ])  # fmt: skip


def random_literal(chance: Random, sign: str) -> Sample:
    ns = chance.choice(INSTANTS)
    word = chance.choice(WORDS)
    amount = chance.choice(["-1.5", "9.5", "20"])
    literals = [Sample(f'"{iso(chance, ns)}"', {"time": ns}), Sample(amount, {"number": Fraction(amount)})]
    if sign in ("=", "!="):
        constant = {"true": {"bool": True}, "null": {"null": None}}.get(word, {})
        return chance.choice(
            [*literals, Sample(word, {"text": word, **constant}), Sample(f'"{word}"', {"text": word})]
        )
    return chance.choice([*literals, Sample(f'"{amount}"', {"number": Fraction(amount)})])


def reference(field: Sample | list[Sample], sign: str, literal: Sample) -> bool:
    if sign == "!=":
        return not reference(field, "=", literal)
    if isinstance(field, list):
        return "null" not in literal.means and any(reference(each, sign, literal) for each in field)
    if field.written is None:
        return "null" in literal.means
    if literal.written[0] == '"' and "number" in literal.means and field.means.keys() == {"time"}:
        return bool(OPERATORS[sign](field.written, literal.written.strip('"')))
    shared = field.means.keys() & literal.means.keys()
    return any(OPERATORS[sign](field.means[kind], literal.means[kind]) for kind in shared)


def uncompared(run: TailContext) -> int:
    return sum(map(int, re.findall(r"(\d+) values? could not be compared", " ".join(run.view().hints))))


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
async def test_filters_over_mixed_values_agree_with_the_reference(
    seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(
        matcher, "_DECODED_FIRST", 0
    )  # Batches without the key or the word are skipped at once.
    chance = Random(seed)
    fields: list[Sample | list[Sample]] = [random_value(chance) for _ in range(45)]
    fields += [[random_value(chance) for _ in range(n % 4)] for n in range(15)]
    values = [
        [each.written for each in field] if isinstance(field, list) else field.written for field in fields
    ]
    records = [
        record(n, b"cold" if n % 7 else b"hot", json.dumps({"f": f}).encode()) for n, f in enumerate(values)
    ]
    for _ in sweep(range(60), one_in=3):
        literal = random_literal(chance, sign := chance.choice([*OPERATORS, "=", "!="]))
        text = f".f {sign} {literal.written}"
        expected = [n for n, field in enumerate(fields) if reference(field, sign, literal)]
        assert [each.offset for each in filter(parse_filter(text, 0).matches, records)] == expected, text
        formats = chance.choice([AUTO_FORMATS, TEXT_FORMATS])
        assert offsets(await search(text, records, formats)) == expected, text
        narrowed = f"{chance.choice(['key=hot', 'hot', 'hot*'])} and {text}"
        assert offsets(await search(narrowed, records, formats)) == [n for n in expected if not n % 7], (
            narrowed
        )


@pytest.mark.slow
async def test_avro_and_protobuf_times_are_compared_as_instants() -> None:
    def schema(kind: object) -> dict[str, object]:
        return {"type": "record", "name": "Event", "fields": [{"name": "at", "type": kind}]}

    chance = Random(0)
    stored = []
    units = {
        "timestamp-millis": 10**6,
        "timestamp-micros": 10**3,
        "timestamp-nanos": 1,
        "local-timestamp-micros": 10**3,
    }
    with StubRegistry() as registry:
        for number, (name, unit) in enumerate(units.items(), 1):
            registry.add(number, schema({"type": "long", "logicalType": name}))
            stored += [
                (ns - ns % unit, framed(number, avro(schema("long"), {"at": ns // unit}))) for ns in INSTANTS
            ]
        imports = 'syntax = "proto3"; import "google/protobuf/timestamp.proto";'
        registry.add(8, imports + "message Event { google.protobuf.Timestamp at = 1; }", "PROTOBUF")
        registry.add(9, imports + "message Event { fixed64 at = 1; }", "PROTOBUF")
        for ns in INSTANTS:
            at = Timestamp(seconds=ns // 10**9, nanos=ns % 10**9).SerializeToString()
            stored.append((ns, framed(8, bytes([0, 0x0A, len(at)]) + at)))
            stored.append((ns, framed(9, bytes([0, 0x09]) + ns.to_bytes(8, "little"))))
        records = [record(n, value=value) for n, (_, value) in enumerate(stored)]
        target = ConnectionConfig(schema_registry=registry.url)
        for formats in (AUTO_FORMATS, TEXT_FORMATS):
            for sign, compare in OPERATORS.items():
                wanted = chance.choice(INSTANTS[1:-1])
                run = await search(f'.at {sign} "{iso(chance, wanted)}"', records, formats, target)
                assert offsets(run) == [n for n, (ns, _) in enumerate(stored) if compare(ns, wanted)]
                assert not uncompared(run)


@pytest.mark.parametrize(
    ("text", "matching", "others", "incomparable"),
    [
        (".f = 1.10", ["1.10", "1.100", 1.1], ["1.2", "x"], ["1.1", True]),
        (".f = 7", [7, "7", "7.00", [[7]]], ["007", "+7", None, []], [{}]),
        (".f = 9007199254740993", [2**53 + 1, str(2**53 + 1)], [2**53, str(2**53)], []),
        ('.f > "20"', ["100.00", "021", "Infinity"], ["9.50"], ["n/a", float("nan")]),
        (
            ".f >= 2026-03",
            ["2026-03", "2026-03-01", 1772323200.5],
            ["2026-02-28"],
            [20513, "soon", "2026-13-01"],
        ),
        (".f > 1772359200000", ["2026-03-01T10:00:01Z"], ["2026-03-01T11:00+01"], []),
        ('.f < "yesterday"', ["today"], ["zero"], ["2026-03-01", 5]),
        (".f = 10.00", ["10.0", "10"], ["10.01"], []),
        (".f > 2026-03-01", ["2026-03-02_batch7"], ["2026-02-28/a"], ["2026-03-02 10:00 CET"]),
        (
            ".f > 2026-03-01T10:00Z",
            ["2026-03-01 10:00:00.5 +0000 UTC m=+0.01"],
            ["2026-03-01 10:30:00 +0100 CET"],
            ["2026-03-01_a"],
        ),
        ('.f > ""', ["2026-03-01", "a"], [""], []),
        ('.f > "2026-03-01T"', ["2026-03-01T10:00Z"], ["2026-02-28"], []),
        (".f = None", [None, "None"], ["NONE", 0, [None]], []),
        (".f ^= tr", [["a", "tree"], True], [["a"], None, 5], [{"a": "tree"}]),
    ],
)
async def test_values_that_cannot_be_compared_are_counted_although_others_match(
    text: str, matching: list[object], others: list[object], incomparable: list[object]
) -> None:
    values = [
        *(json.dumps({"f": f}).encode() for f in (*matching, *others, *incomparable)),
        b"not JSON",
        None,
    ]
    run = await search(text, [record(n, value=value) for n, value in enumerate(values)])
    assert (offsets(run), uncompared(run)) == (list(range(len(matching))), len(incomparable))


@pytest.mark.parametrize("at", ["2026-03-01T09:00:00Z", "2026-03-01T10:00:00", 1772355600])
def test_literal_without_a_zone_is_in_the_display_zone(at: object) -> None:
    wanted = parse_filter('.at = "2026-03-01 10:00"', 0, timezone(timedelta(hours=1)))
    assert wanted.matches(record(0, value=json.dumps({"at": at}).encode()))
