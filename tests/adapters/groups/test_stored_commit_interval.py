"""A restarted watcher remembers how often a group that kept up used to commit."""

import pytest

from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.groups.activity.stored import decode_ledger, encode_ledger

KEY = "orders", 0
SAVED = {"billing": {"at": 1_000, "topics": ["orders"], "commit_interval": [*KEY, 5.0, 1_000]}}


@pytest.mark.parametrize(("at", "pause_s"), [(1_100, 5.0), (2_000, None)])
def test_interval_survives_only_a_short_downtime_which_is_no_stall(at, pause_s) -> None:
    progress = decode_ledger(SAVED, 0).records["billing"].progress[KEY]

    progress.bridge_gap(at, 42)
    progress.observe(at, 42, had_work=True)

    assert (progress.pause_s, progress.stall(None)) == (pause_s, None)


def test_state_still_loads_if_the_restored_partition_was_never_sampled() -> None:
    ledger = decode_ledger(SAVED, 0)
    ledger.records["billing"].lasting = (KEY,)

    again = decode_ledger(run_steps_sync(encode_ledger(ledger, 1_100, 0)), 0)

    assert again.records["billing"].presence.seen_at == 1_000


@pytest.mark.parametrize("damaged", [None, -1.0, float("inf"), float("nan")])
def test_impossible_interval_is_unknown_and_the_rest_of_the_group_is_kept(damaged) -> None:
    saved = {"billing": {**SAVED["billing"], "commit_interval": [*KEY, damaged, 1_000]}}

    record = decode_ledger(saved, 0).records["billing"]

    assert (record.progress[KEY].pause_s, record.presence.seen_at) == (None, 1_000)
