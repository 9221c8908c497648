"""The evidence that a connector has its new offsets."""

from __future__ import annotations

import pytest

from ktui.adapters.changes.operations.set_connector_offsets import SetConnectorOffsets
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.connectors.model import Connector
from ktui.adapters.connectors.offsets import parse_offsets
from tests.adapters.changes.fake_worker import FakeWorker


@pytest.mark.parametrize(
    ("offsets", "is_applied"), [(["orders:0=42"], True), (["orders:0=42", "orders:1=7"], False)]
)
async def test_every_partition_must_match(offsets: list[str], is_applied: bool) -> None:
    change = SetConnectorOffsets(FakeWorker(), "sink", tuple(parse_offsets(offsets)))
    assert await operation_for(change).is_applied(change) is is_applied


def test_connector_must_still_be_stopped() -> None:
    operation = operation_for(SetConnectorOffsets(FakeWorker(), "sink"))
    found = (None, *(Connector("sink", "sink", state, "w") for state in ("RUNNING", "STOPPED")))
    assert [*map(operation.has_taken_effect, found)] == [False, False, True]
