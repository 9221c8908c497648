"""A filter finds and reports the same in a batch as in its records one by one."""

from dataclasses import replace

import pytest

from ktui.adapters.common.data_formats import AUTO_FORMATS, TEXT_FORMATS
from ktui.adapters.records.decoding.schemas import SchemaRegistry
from ktui.adapters.records.filters.batch_matches import BatchMatches
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.record_buffer import RecordQueue
from ktui.adapters.records.reading.start import make_filter_adapter
from ktui.adapters.records.tail_spec import TailSpec
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.support.mixed_records import mixed_records, register_mixed_schemas


@pytest.fixture(scope="module")
def stub():
    with StubRegistry() as registry:
        register_mixed_schemas(registry)
        yield registry


async def outcome(spec, registry, records, size):
    """Return the verdicts, the hints, and how many of the records the filter can decide as a batch."""
    wanted = make_filter_adapter(registry, TailContext(spec, RecordQueue()))(spec.filter)
    verdicts = []
    for start in range(0, len(records), size):
        matches = BatchMatches(wanted, records[start : start + size])
        for missing in matches.waits():
            await missing.over()
        verdicts += matches.verdicts
    hints = list(wanted.interpreter.explain(has_matches=True))
    return verdicts, hints, sum(each is not None for each in wanted.interpreter.decide(records) or ())


@pytest.mark.slow
@pytest.mark.parametrize("formats", [TEXT_FORMATS, AUTO_FORMATS])
@pytest.mark.parametrize(
    "text",
    [
        ".amount > 5",
        ".amount == 9",
        ".status != paid",
        ".status ~ ^f",
        ".day > 20",
        "!.status == paid and .amount < 3",
        ".amount > 7 or key=k or .status == 42",
        "value*=failed",
        "value~'.[p]aid'",
    ],
)
async def test_batch_has_the_same_matches_and_hints_as_its_single_records(stub, text, formats):
    spec = replace(TailSpec("orders"), filter=parse_filter(text, 0), formats=formats)
    registry = SchemaRegistry(stub.url)
    records = mixed_records(120)
    if text.startswith("value"):
        records = [each for each in records if not each.value or each.value.startswith(b'{"status": ')] * 2
    verdicts, hints, decided = await outcome(spec, registry, records, 40)
    assert (verdicts, hints) == (await outcome(spec, registry, records, 1))[:2]
    assert decided > 0
    assert set(verdicts) == {True, False}
