"""Generations, built from the metadata records of a group."""

import struct
from itertools import count

import pytest

from ktui.adapters.common import steps
from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.groups.history.generations import GroupMetadataRecord, build_generations
from ktui.adapters.groups.history.model import Generation
from ktui.adapters.groups.model import GroupType

CLASSIC, EPOCH = (struct.pack(">hh1s", kind, 1, b"g") for kind in (2, 3))
IN_EPOCH_7 = struct.pack(">hib", 0, 7, 0)


def generations(*records: GroupMetadataRecord) -> tuple[Generation, ...]:
    return run_steps_sync(build_generations(records, 0, {}, is_complete=True)).generations


def test_group_history_shows_a_switch_to_the_consumer_protocol_as_one_event() -> None:
    (one,) = generations(
        GroupMetadataRecord(4, 50, CLASSIC, None), GroupMetadataRecord(5, 50, EPOCH, IN_EPOCH_7)
    )
    assert (one.number, one.is_deleted, one.new_type) == (7, False, GroupType.CONSUMER)
    removed, made = generations(
        GroupMetadataRecord(4, 50, CLASSIC, None), GroupMetadataRecord(5, 51, EPOCH, IN_EPOCH_7)
    )
    assert (removed.is_deleted, made.new_type) == (True, None)


def test_building_the_rebalance_history_yields_control_after_each_time_slice(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    clock = count(step=0.6 * steps.STEP_S)  # a step lasts for two records
    monkeypatch.setattr(steps, "perf_counter", lambda: next(clock))
    records = [GroupMetadataRecord(offset, 50, EPOCH, IN_EPOCH_7) for offset in range(6)]
    assert len(list(build_generations(records, 0, {}, is_complete=True))) == 3
