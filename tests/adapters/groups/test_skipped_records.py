"""A consumer that skips deleted records has lost them, even if its offset is never seen below the log start."""

import json

import pytest

from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.groups.activity.skips import is_purged
from ktui.adapters.groups.activity.stored import decode_ledger, encode_ledger
from ktui.adapters.problems.model import ProblemKind
from tests.adapters.groups.watched_group import WatchedGroup, end_at


def losses(group: WatchedGroup, until: float) -> dict[float, int | None]:
    return {
        at: each.impact.lost
        for at, problems in group.watch(until)
        for each in problems
        if each.kind is ProblemKind.GROUP_LOSING_RECORDS
    }


def trailing(
    patch: pytest.MonkeyPatch, later_lag_s: float, start_at: float, members=lambda at: ("m",)
) -> WatchedGroup:
    """Return a group that is 1,000 s behind until, at 210 s, the records from before `start_at` are deleted."""
    return WatchedGroup(
        patch,
        lambda at: end_at(at - (1_000 if at < 210 else later_lag_s)),
        members,
        starts=lambda at: 0 if at < 210 else end_at(start_at),
    )


@pytest.mark.slow
@pytest.mark.parametrize("later_lag_s", [210, 0], ids=["earliest", "latest"])
@pytest.mark.parametrize("members", [("m",), ()])
def test_loss_is_listed_for_fifteen_minutes_and_is_saved(monkeypatch, later_lag_s: int, members) -> None:
    group = trailing(monkeypatch, later_lag_s, 0, lambda at: members)
    (lost,) = set(losses(group, 300).values())
    stored = json.dumps(run_steps_sync(encode_ledger(group._book._ledger, group.clock.now, 0.0)))
    group._book.use_ledger(decode_ledger(json.loads(stored), 0.0))

    assert 7_700 <= lost <= end_at(0) - end_at(210 - 1_000)
    assert max(at for at, problems in group.watch(1_500, 320) if problems) == pytest.approx(210 + 900, abs=30)


@pytest.mark.parametrize(
    ("later_lag_s", "start_at"),
    [(1_000, -790), (200, -400), (200, 20), (0, -900)],
    ids=["just-ahead", "fast", "purges", "seeks"],
)
def test_consumer_that_may_have_read_the_deleted_records_has_lost_none(
    monkeypatch, later_lag_s, start_at
) -> None:
    assert losses(trailing(monkeypatch, later_lag_s, start_at), 400) == {}


def test_reset_of_a_stopped_group_is_no_loss(monkeypatch) -> None:
    assert losses(trailing(monkeypatch, 0, 0, lambda at: () if 205 < at < 250 else ("m",)), 400) == {}


def test_only_repartition_topics_are_purged() -> None:
    assert list(map(is_purged, ("app-counts-repartition", "app-counts-changelog", "orders"))) == [
        True,
        False,
        False,
    ]
