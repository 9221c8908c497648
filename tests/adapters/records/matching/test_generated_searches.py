"""Generated key searches find exactly the records that are meant, and are complete exactly when they should be."""

from dataclasses import replace
from itertools import islice

import pytest

from ktui.adapters.common.data_formats import AUTO_FORMATS
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.schemas import SchemaRegistry
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.matching import matcher
from ktui.tui.text.sanitise import safe
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.support.key_searches.topics import VALUE, generate
from tests.support.key_searches.wrappers import WRAPPERS, Kind, register_schemas
from tests.support.searches import key_option, offsets, search_with
from tests.support.seeds import chosen_seed
from tests.tui.scripted_tail import record

pytestmark = pytest.mark.slow

SEED = chosen_seed()
SIZES = [2 * len(WRAPPERS), pytest.param(500, marks=pytest.mark.extended)]
"""The numbers of topics. Each has ten searches, and up to three more if its keys are binary."""


@pytest.fixture(scope="module")
def registry():
    with StubRegistry() as stub:
        register_schemas(stub)
        yield SchemaRegistry(stub.url)


async def run_search(topic, registry, text, option="--key", *, in_console=False):
    spec = key_option("orders", text)
    if option == "--where":
        spec = replace(spec, filter=parse_filter(text, 0))
    if in_console:
        spec = replace(spec, formats=AUTO_FORMATS)
    records = [record(n, each.key, VALUE) for n, each in enumerate(topic.records)]
    return await search_with(spec, records, None, registry if topic.needs_registry else None)


def printed(key, run):
    decoder = Decoder(formats=AUTO_FORMATS)
    decoder.samples = getattr(run.view(), "samples", {})
    return safe(decoder.read(key, "orders", RecordPart.KEY).text)


@pytest.mark.parametrize("size", SIZES)
async def test_search_has_the_right_matches_completeness_and_notes(size, registry, monkeypatch):
    faults = []
    for topic in islice(generate(SEED), size):
        for number, search in enumerate(topic.searches):
            # In a long topic, a byte search skips most batches.
            monkeypatch.setattr(matcher, "_DECODED_FIRST", 1 if number % 3 else 1_000)
            run = await run_search(topic, registry, search.text, search.option, in_console=number % 4 == 3)
            view = run.view()
            hints = " ".join(view.hints)
            keys = {topic.records[offset].key for offset in search.offsets}
            checks = {
                "matches": offsets(run) == search.offsets,
                "completeness": view.has_undecoded != search.is_complete,
                "shown key": not search.doubtful
                or any(printed(key, run) in hints for key in search.doubtful),
                "several keys": ("different stored keys" in hints)
                == (search.option == "--key" and len(keys) > 1),
            }
            if search.hinted is not None:
                advice = hints.partition("use the filter ")[2]
                checks["advice"] = (
                    offsets(await run_search(topic, registry, advice, "--where")) == search.hinted
                )
            faults += [
                (name, topic.name, search, offsets(run), hints) for name, holds in checks.items() if not holds
            ]
    assert not faults, "\n".join(map(str, [len(faults), *faults[:40]]))


@pytest.mark.parametrize("size", SIZES)
async def test_undecoded_key_is_readable_and_can_be_pasted_in_either_notation(size, registry, monkeypatch):
    monkeypatch.setattr(matcher, "_DECODED_FIRST", 1)
    for topic in islice(generate(SEED), size):
        undecoded = [each for each in topic.records if each.kind in (Kind.BINARY, Kind.FRAMED, Kind.RANDOM)]
        for stored in undecoded[-2:]:
            text = printed(stored.key, await run_search(topic, registry, "absent"))
            if stored.identifier.encode() in stored.key and len(stored.identifier) >= 4:
                assert stored.identifier in text
            expected = [n for n, each in enumerate(topic.records) if each.key == stored.key]
            for pasted in text, f"0x{stored.key.hex()}":
                assert offsets(await run_search(topic, registry, pasted)) == expected, (topic.name, pasted)
