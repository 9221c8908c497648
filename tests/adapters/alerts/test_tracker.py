"""Hold and heal, second by second."""

from __future__ import annotations

import json
import random
from dataclasses import replace

import pytest

from ktui.adapters.alerts.model import Sighting
from ktui.adapters.alerts.tracker import MAX_UNDELIVERED_AGE_S, AlertTracker
from ktui.adapters.problems.model import Severity

BEGIN = 1_000_000
GONE = Sighting(
    "broker-missing:3", "broker-missing:3", "broker-missing", Severity.AMBER, 60, {"summary": "gone"}
)
RED = replace(GONE, severity=Severity.RED)
EXPLAINED = replace(GONE, is_explained=True)
WELL, UNKNOWN, RESTART = "well", "unknown", "restart"


def told(*course: tuple[Sighting | str, int]) -> list[tuple[int, str]]:
    """From how it is for so many seconds to when what is told."""
    book, now, news = AlertTracker("prod"), BEGIN, list[tuple[int, str]]()
    kept = json.dumps(book.document())
    for state, seconds in course:
        if state == RESTART:
            book, now = AlertTracker.from_document("prod", json.loads(kept)), now + seconds
            continue
        for _ in range(seconds):
            seen = [state] if isinstance(state, Sighting) else []
            alerts = book.update(seen, (lambda *_: False) if state == UNKNOWN else (lambda *_: True), now)
            news += [(now - BEGIN, f"{one.severity}{' over' if one.ends_at else ''}") for one in alerts]
            if book.is_changed:
                kept, book.is_changed = json.dumps(book.document()), False
            now += 1
    return news


def test_it_is_told_once_after_its_hold_and_once_after_a_minute_of_being_well() -> None:
    assert told((GONE, 600), (WELL, 600)) == [(60, "amber"), (660, "amber over")]


def test_what_is_over_within_its_hold_is_never_told() -> None:
    assert told((GONE, 59), (WELL, 100), (GONE, 59), (WELL, 100)) == []


def test_a_flapping_broker_is_one_alert_and_only_its_bad_times_count() -> None:
    assert told(*[(GONE, 25), (WELL, 50)] * 10, (WELL, 60)) == [(160, "amber"), (760, "amber over")]


def test_what_breaks_again_after_it_has_healed_is_told_again() -> None:
    assert [words for _, words in told(*[(GONE, 70), (WELL, 70)] * 2)] == ["amber", "amber over"] * 2


def test_what_is_explained_is_silent_and_its_hold_begins_when_its_cause_is_gone() -> None:
    old = replace(GONE, held_from=BEGIN - 3_600)
    assert told((replace(old, is_explained=True), 500), (old, 100)) == [(560, "amber")]


def test_an_alert_is_not_healed_by_an_explanation_or_by_blindness() -> None:
    assert told((GONE, 100), (EXPLAINED, 500), (UNKNOWN, 500)) == [(60, "amber")]


def test_what_was_found_late_is_held_from_when_it_began() -> None:
    assert told((replace(GONE, hold_s=300, held_from=BEGIN - 70), 400)) == [(230, "amber")]
    assert told((replace(GONE, held_from=BEGIN - 3_600), 2), (EXPLAINED, 100)) == []


def test_what_gets_worse_is_told_and_nothing_is_called_over_before_it_is() -> None:
    assert told((GONE, 100), (RED, 100), (GONE, 50), (RED, 50), (WELL, 100)) == [
        (60, "amber"), (130, "red"), (360, "amber over"), (360, "red over"),
    ]  # fmt: skip


def test_each_red_episode_fires_while_the_amber_alert_stays() -> None:
    assert told((GONE, 100), (RED, 40), (GONE, 160), (RED, 100), (WELL, 100)) == [
        (60, "amber"), (130, "red"), (200, "red over"), (330, "red"), (460, "amber over"), (460, "red over"),
    ]  # fmt: skip


def test_an_alert_that_began_red_is_replaced_by_an_amber_one() -> None:
    assert told((RED, 100), (GONE, 100), (RED, 100)) == [
        (60, "red"), (160, "red over"), (160, "amber"), (230, "red"),
    ]  # fmt: skip


def test_a_red_alert_is_not_downgraded_by_a_minute_that_includes_blindness() -> None:
    assert told((RED, 100), (GONE, 40), (UNKNOWN, 40), (GONE, 40)) == [(60, "red")]


def test_the_pending_period_pauses_while_a_problem_is_not_sighted() -> None:
    assert told((GONE, 10), (UNKNOWN, 200), (GONE, 100)) == [(260, "amber")]
    assert told((GONE, 10), (UNKNOWN, 100), (RESTART, 100), (GONE, 100)) == [(260, "amber")]


@pytest.mark.parametrize("absence", [UNKNOWN, RESTART])
def test_the_pending_period_starts_again_after_a_long_absence(absence: str) -> None:
    assert told((GONE, 50), (absence, 1_000), (GONE, 100)) == [(1_110, "amber")]


def test_finding_a_problem_again_after_restarts_does_not_delay_its_alert() -> None:
    restart = [(RESTART, 5), (UNKNOWN, 15)]
    assert told((GONE, 10), *restart, *restart, (GONE, 100)) == [(60, "amber")]


def test_a_broker_that_said_goodbye_has_ten_minutes_unless_somebody_is_stopped() -> None:
    planned = replace(GONE, is_planned=True)
    assert told((planned, 10), (RESTART, 5), (GONE, 700)) == [(600, "amber")]
    assert told((planned, 100), (RED, 100)) == [(103, "red")]


def test_what_healed_while_nobody_watched_is_told() -> None:
    assert told((GONE, 100), (RESTART, 5_000), (WELL, 100)) == [(60, "amber"), (5_160, "amber over")]


@pytest.mark.parametrize("seed", range(10))
def test_restarts_change_nothing_but_seconds(seed: int) -> None:
    chance = random.Random(seed)
    course = [(state, chance.choice((25, 45, 130))) for state in (GONE, WELL) * 4]
    broken: list[tuple[Sighting | str, int]] = []
    for state, seconds in course:
        first = chance.randrange(5, seconds - 10)
        broken += [(state, first), (RESTART, 2), (UNKNOWN, 2), (state, seconds - first - 4)]
    plain, restarted = told(*course), told(*broken)
    assert [words for _, words in restarted] == [words for _, words in plain]
    assert [at for at, _ in restarted] == pytest.approx([at for at, _ in plain], abs=7)


def test_an_ended_alert_stays_until_all_know_it_or_for_a_day() -> None:
    book = AlertTracker("prod")
    for now in range(BEGIN, BEGIN + 200):
        book.update([GONE] if now < BEGIN + 100 else [], lambda *_: True, now)
    (entry,) = book.entries
    entry.knows_end.add("one")
    book.prune_delivered(["one", "other"], BEGIN + 200)
    assert book.entries == [entry]
    book.prune_delivered(["one", "other"], BEGIN + 200 + MAX_UNDELIVERED_AGE_S)
    assert book.entries == []
