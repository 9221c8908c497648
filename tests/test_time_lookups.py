"""Only `TimeLookup` sends ListOffsets for a timestamp, because the offset -1 in a response proves nothing."""

import ast
from collections.abc import Iterator
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[1]
TIMESTAMP_ARGUMENTS = {
    "list_offsets": (1, 2),
    "search_offsets": (1, 2),
    "known_offsets": (2,),
    "offsets": (1,),
}
"""The functions that send ListOffsets, each with the positions that its timestamp can have."""
FORWARDERS = {
    "adapters/rates/past/pacing.py:_send": "sends what TimeLookup asks for, at the broker's pace",
    "adapters/records/reading/lookup.py:records_at_time": "sends what TimeLookup asks for, on the tail's lane",
    "adapters/records/reading/lookup.py:_list_leader_offsets": "serves `offsets`, whose callers are checked",
    "adapters/topics/review/offsets.py:search": "passes on an OffsetSpec, and gives times to TimeLookup",
}


def raw_lookups(source: str) -> Iterator[str]:
    """Yield the name of each function that sends ListOffsets for anything but a literal `OffsetSpec`."""
    for top in ast.parse(source).body:
        for function in top.body if isinstance(top, ast.ClassDef) else [top]:
            if any(isinstance(node, ast.Call) and sends_timestamp(node) for node in ast.walk(function)):
                yield getattr(function, "name", "")


def sends_timestamp(call: ast.Call) -> bool:
    positions = TIMESTAMP_ARGUMENTS.get(getattr(call.func, "attr", getattr(call.func, "id", "")), ())
    candidates = [call.args[n] for n in positions if n < len(call.args)]
    candidates += [keyword.value for keyword in call.keywords if positions and keyword.arg == "at"]
    return bool(candidates) and not any(ast.unparse(one).startswith("OffsetSpec.") for one in candidates)


@pytest.mark.slow
def test_no_code_outside_the_kafka_client_looks_up_offsets_by_timestamp() -> None:
    found = {
        f"{path.relative_to(ROOT)}:{function}"
        for package in ("adapters", "tui")
        for path in (ROOT / package).rglob("*.py")
        if not path.is_relative_to(ROOT / "adapters/client") and "offsets(" in (source := path.read_text())
        for function in raw_lookups(source)
    }
    assert found == set(FORWARDERS)


@pytest.mark.parametrize(
    ("call", "is_found"),
    [
        ("client.list_offsets(keys, since_ms, leaders)", True),
        ("client.search_offsets(keys, at=0, leaders=leaders)", True),
        ("known_offsets(link, parts, round(at * 1000))", True),
        ("lookup.offsets(leaders, start.at_ms)", True),
        ("client.list_offsets(keys, OffsetSpec.LATEST, leaders)", False),
    ],
)
def test_lint_detects_calls_that_look_up_offsets_by_timestamp(call: str, is_found: bool) -> None:
    assert list(raw_lookups(f"def read(): {call}")) == ["read"] * is_found
