"""The released `partitioner_of` still works under its released name."""

from __future__ import annotations

from zlib import crc32

import pytest

from ktui.adapters.changes.dead_letters import targets
from tests.support.records import record

KEYS = [b"c%d" % number for number in range(40)]


@pytest.mark.parametrize(("keys", "written_with", "name"), [(40, 8, "crc32"), (40, 3, "crc32"), (2, 8, None)])
def test_legacy_partitioner_detection_recognizes_crc32_given_enough_keys(
    keys: int, written_with: int, name: str | None
) -> None:
    newest = [record(key=key, partition=crc32(key) % written_with) for key in KEYS[:keys]]
    assert targets.partitioner_of(newest=newest, count=8) == name
