"""Shorthands for keys, paths through Connect's envelope, partition prediction, and explanations of a miss."""

import gzip
import zlib
from collections.abc import Callable
from dataclasses import replace
from unittest.mock import patch
from uuid import NAMESPACE_OID, uuid5

import msgpack
import pytest

from ktui.adapters.common.data_formats import AUTO_FORMATS, TEXT_FORMATS
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.filters.conditions import RecordContents
from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.partitioning.learner import PartitionerLearner
from ktui.adapters.records.record import Record
from tests.adapters.records.matching.encoded_values import envelope
from tests.support.searches import key_option, offsets, search, search_with
from tests.tui.scripted_tail import record

WINDOW = (1_790_000_040_000).to_bytes(8)
ORDER = envelope(25_000, 86_400_000, "Ann")
KEYS = [
    (lambda n: b"c%d" % n, "key=c1007", True),
    (lambda n: n.to_bytes(8), "key=1007", True),
    (lambda n: uuid5(NAMESPACE_OID, str(n)).bytes, f"key:uuid={uuid5(NAMESPACE_OID, '1007')}", True),
    (lambda n: b'{"id":%d}' % n, 'key={"id":1007}', True),
    (lambda n: b'{"id":%d}' % n, 'key={"id": 1007}', False),
    (lambda n: b'{"id":%d}' % n, "key=1007", False),
    (lambda n: b'{"order":{"id":%d}}' % n, 'key={"id": 1007}', False),
    (lambda n: b'"c%d"' % n, "key=c1007", False),
    (lambda n: b"c%d" % n + WINDOW, "key=c1007", False),
    (lambda n: b'{"schema":null,"payload":{"id":%d}}' % n, "key=1007", False),
    (lambda n: b"Struct{id=%d}" % n, "key=1007", False),
    (lambda n: b"Struct{id=%d}" % n, "Struct{id=1007}", True),
    (lambda n: b'{"id":%d,"line":1}' % n, '{"id":1007}', False),
    (lambda n: b'{"id":%d,"line":1}' % n, "key.id=1007", False),
    (lambda n: b'{"id":%d.50}' % n, '{"id":1007.5}', False),
    (lambda n: b"[%d,1]" % n, "key=[1007, 1]", False),
    (lambda n: b"c\t%d" % n, r"key=c\x091007", False),
    (lambda n: n.to_bytes(8), "key=0x00000000000003ef", False),
]


@pytest.mark.slow
@pytest.mark.parametrize(("write", "text", "is_predicted"), KEYS)
async def test_key_search_finds_a_key_in_any_format_and_never_predicts_the_wrong_partition(
    write: Callable[[int], bytes], text: str, is_predicted: bool
) -> None:
    run = await search(text, [record(n, write(n)) for n in range(1_020)])
    assert offsets(run) == [1007]
    run.learner = PartitionerLearner(12)
    for key in map(write, range(100)):
        run.learner.observe(zlib.crc32(key) % 12, key)
    run.update_evidence()
    assert run.evidence.partition == (zlib.crc32(write(1007)) % 12 if is_predicted else None)


@pytest.mark.slow
@pytest.mark.parametrize(("write", "text"), [case[:2] for case in KEYS[:7]])
async def test_search_for_an_encoded_key_skips_batches_without_a_match(
    write: Callable[[int], bytes], text: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    tested = []
    holds = Filter.holds

    def counted(self: Filter, contents: RecordContents) -> bool:
        tested.append(contents)
        return holds(self, contents)

    monkeypatch.setattr(Filter, "holds", counted)
    assert offsets(await search(text, [record(n, write(n)) for n in range(2_000)])) == [1007]
    assert len(tested) < 1_020


@pytest.mark.slow
@pytest.mark.parametrize("text", ["77777", "key*=77777"])
@pytest.mark.parametrize("size", [4, 8])
async def test_number_search_skips_batches_of_text_keys_that_are_as_long_as_an_integer(text, size):
    keys = [(b"c%d" % (n % 1_000)).ljust(size, b"x") for n in range(2_000)]
    keys[1_998] = (77_777).to_bytes(size)
    spec = replace(key_option("orders", "any"), filter=parse_filter(text, 0))

    with patch.object(Filter, "holds", autospec=True, side_effect=Filter.holds) as holds:
        run = await search_with(spec, [record(n, key) for n, key in enumerate(keys)], None, None)

    assert offsets(run) == [1_998]
    assert holds.call_count < 1_020


@pytest.mark.slow
async def test_search_for_a_number_skips_non_matching_batches_even_if_they_have_four_byte_keys(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    tested = []
    holds = Filter.holds
    monkeypatch.setattr(Filter, "holds", lambda self, one: tested.append(one) or holds(self, one))
    records = [
        *(record(n, b"c123", b"paid") for n in range(2_000)),
        record(2_000, (4711).to_bytes(4), b"paid"),
    ]
    assert offsets(await search("4711", records)) == [2_000]
    assert len(tested) < 1_020


@pytest.mark.parametrize(
    "text",
    [".payload.name = Ann", ".payload.name != Ann", ".payload.at > 5", ".payload.at != 86400000",
     '.payload.total = "AAAAYag="', ".schema.type = struct", ".payload.name = null", ".payload.x = null", "Decimal"],
)  # fmt: skip
async def test_filter_on_a_connect_envelope_gives_the_same_matches_with_or_without_auto_decoding(
    text: str,
) -> None:
    records = [record(0, value=ORDER), record(1, value=envelope(1, 1, "Bo"))]
    assert offsets(await search(text, records)) == offsets(await search(text, records, TEXT_FORMATS))


@pytest.mark.parametrize("text", [".total > 100", ".payload.total = 250", '.at >= "1970-01-02"', "250.00"])
async def test_search_matches_connect_decimals_and_timestamps_by_their_displayed_values(text: str) -> None:
    assert offsets(await search(text, [record(0, value=ORDER), record(1, value=envelope(1, 1, "Bo"))])) == [0]


@pytest.mark.parametrize(
    ("text", "data", "words", "is_conclusive"),
    [
        ("key=c7", b"c7" + WINDOW, ["--key-format windowed"], False),
        ("key=7", b'{"id":7}', ["--key-format json"], False),
        ("key=7", None, ["no key"], True),
        ("value=1500", (1500).to_bytes(8), ["9 values", "--value-format int64"], False),
        ("4711", bytes.fromhex("0000000001ce490202"), ["9 values", "--schema-registry"], False),
        ("4711", msgpack.packb({"order": 4711}), ["9 values", "--value-format msgpack"], False),
        (".a = 1", gzip.compress(b'{"a":1}', mtime=0), ["9 values", "--value-format gzip"], False),
        ("4711", b"\3\0" + bytes.fromhex("b7b4a7f09c964e4aa687fb5de9ef0c63") + b"x", ["Glue"], False),
        ("4711", (7).to_bytes(9) + b"data", ["Apicurio"], False),
        (".payload.total > 100", ORDER, ["never a number", "--value-format auto"], True),
        (".name = Ann", ORDER, ["field .name", ".payload.name"], True),
        (".after.status = paid", rb'{"after":"{\"status\":\"paid\"}"}', [".after*="], True),
    ],
)
async def test_search_without_matches_gives_a_hint_if_the_filter_does_not_fit_the_record_format(
    text: str, data: bytes | None, words: list[str], is_conclusive: bool
) -> None:
    records = [record(n, data) if text.startswith("key") else record(n, value=data) for n in range(9)]
    run = await search(text, records, TEXT_FORMATS)
    (hint,) = run.view().hints
    assert [word for word in words if word not in hint] == []
    assert run.filter.interpreter is not None
    assert (offsets(run), run.filter.interpreter.is_conclusive) == ([], is_conclusive)


@pytest.mark.parametrize("text", [".id = 2", "other"])
async def test_search_without_matches_gives_no_hint_if_all_records_were_decoded(text: str) -> None:
    assert (await search(text, [record(0)], AUTO_FORMATS)).view().hints == ()


async def test_trace_filter_finds_the_id_in_a_cloudevents_traceparent_header() -> None:
    header = ("ce_traceparent", f"00-{'ab' * 16}-{'cd' * 8}-01".encode())
    assert offsets(await search(f"trace:id={'ab' * 16}", [record(0), record(1, headers=(header,))])) == [1]


def test_partitioner_detection_is_not_fooled_by_keys_that_match_by_chance() -> None:
    learner = PartitionerLearner(2)
    for number in range(23):
        learner.observe(number // 12, b"user%d" % number + WINDOW)
    assert "no known partitioner" in str(learner.evidence(b"user1").why_all)


async def test_key_search_hints_that_int64_keys_may_be_schema_encoded_only_if_nothing_matches() -> None:
    records = [record(0, (987_654_321).to_bytes(8))]
    found = await search("key=987654321", records)
    assert (offsets(found), found.view().notes, found.view().hints) == ([0], (), ())
    assert "schema" in (await search("key=c4", records)).view().hints[0]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "rare"),
    [
        ("refunded", record(1_202, value=gzip.compress(b"refunded " * 50))),
        ("4711", record(1_202, value=msgpack.packb({"order": 4711}))),
        ("value=4711", record(1_202, value=(4711).to_bytes(8))),
        ("250.00", record(1_202, value=ORDER)),
        ("4711", record(1_202, (4711).to_bytes(8))),
        ("4711", record(1_202, headers=(("attempt", (4711).to_bytes(4)),))),
    ],
)
async def test_search_finds_a_single_binary_or_compressed_record_among_plain_text_records(
    text: str, rare: Record
) -> None:
    plain = [record(n, b"c", b"paid") for n in range(1_202)]
    assert offsets(await search(text, [*plain, rare])) == [1_202]


@pytest.mark.slow
@pytest.mark.parametrize("key", [(4711).to_bytes(8), b'{"id":4711}', b"4711" + WINDOW])
@pytest.mark.parametrize(("others", "all_partitions"), [(None, False), (b"c", True), ((1).to_bytes(4), True)])
async def test_search_finds_a_key_encoded_differently_from_the_first_key_of_its_batch(
    key: bytes, others: bytes | None, all_partitions: bool
) -> None:
    records = [*(record(n, others) for n in range(1_202)), record(1_202, key)]
    assert offsets(await search("key=4711", records, all_partitions=all_partitions)) == [1_202]


@pytest.mark.parametrize(
    ("text", "value", "suggested"),
    [
        ("src=me", b"plain", "header.src"),
        ("src=me", b'{"id":1}', "header.src"),
        ("status=PAID", b'{"before":{"status":"NEW"},"after":{"status":"PAID"}}', ".after.status"),
    ],
)
async def test_missing_field_gets_one_hint_whose_name_works(text: str, value: bytes, suggested: str) -> None:
    records = [record(0, value=value, headers=(("src", b"me"),))]
    (hint,) = (await search(text, records)).view().hints
    assert suggested in hint
    assert offsets(await search(f"{suggested}={text.partition('=')[2]}", records)) == [0]


@pytest.mark.parametrize(
    ("text", "key", "is_certain"),
    [
        ("key=c1", b"c42", True),
        ("key=8", b'{"id":7}', True),
        ("key=x", b'{"id":7}', True),
        ("key=x", b'{"id":true}', False),
        ("key=7", b'{"id":7,"line":1}', False),
        ('{"ID":7}', b'{"id":7}', False),
        ("key.ID=7", b'{"id":7}', False),
        ("key.id=8", b"Struct{id=7}", True),
        ("key:int64=7", b'{"id":77}', False),
    ],
)
async def test_miss_shows_a_stored_key_and_is_certain_only_if_the_type_fits(
    text: str, key: bytes, is_certain: bool
) -> None:
    view = (await search(text, [record(0, key)])).view()
    assert (view.counts.matched, view.has_undecoded) == (0, not is_certain)
    assert key.decode() in view.hints[-1]


@pytest.mark.slow
async def test_miss_is_certain_if_only_the_latest_keys_have_the_type() -> None:
    records = [record(n, n.to_bytes(8) if n < 1_200 else b"c%d" % n) for n in range(1_220)]
    assert not (await search("key=c7", records)).view().has_undecoded


@pytest.mark.parametrize("text", ["1007", "key^=1007", "key~^1007$"])
@pytest.mark.parametrize("write", [lambda n: b'{"id":%d}' % n, lambda n: n.to_bytes(8)])
async def test_text_search_decodes_only_the_keys_that_could_match(
    text: str, write: Callable[[int], bytes]
) -> None:
    records = [record(n, write(1000 + n), b"v") for n in range(40)]
    with patch.object(Decoder, "decode", autospec=True, side_effect=Decoder.decode) as decode:
        assert offsets(await search(text, records)) == [7]
    assert decode.call_count <= 2


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "write"),
    [("key=1007", lambda n: b'{"id":%d}' % n), ("key*=1007", lambda n: n.to_bytes(8))],
)
async def test_number_search_tests_only_the_batches_whose_keys_have_the_digits(text, write):
    records = [record(n, write(n), b"at 1007" if text == "key=1007" else b"v") for n in range(2_000)]
    with patch.object(Filter, "holds", autospec=True, side_effect=Filter.holds) as holds:
        assert offsets(await search(text, records)) == [1007]
    assert holds.call_count < 1_020
