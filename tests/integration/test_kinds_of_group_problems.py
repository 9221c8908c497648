"""Groups that go wrong on real clusters of both kinds, each in its way, beside one that is deployed again and again.

A console that nobody touches and `ktui status` tell the same, and nothing once they are well.
"""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path
from threading import Event
from typing import Any, Final

import pytest
from confluent_kafka import Producer, TopicPartition
from confluent_kafka.admin import AdminClient

from ktui.adapters.problems.model import Problem
from ktui.adapters.sandbox.cluster import Sandbox
from tests.integration.real import Real
from tests.support.clients.independent import wait_until
from tests.support.clients.readers import KINDS, Habit, Kind
from tests.support.clients.sick_groups import SickGroups
from tests.support.figures import Report
from tests.support.live import Live, is_whole, target
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.matrix]

READER: Final = KINDS[1]
DOZENS: Final = 30
HOUR_S: Final = 3_600.0
SLACK_S: Final = 15.0
"""Commits and looks are some seconds apart."""


@dataclass(frozen=True)
class Ill:
    """What is to be told of a group: the first key is the cause of the others."""

    rows: tuple[str, ...]
    """As `red group-stuck:NAME`."""
    since: float
    heal: Callable[[], None]
    effect: Mapping[str, float] = field(default_factory=dict)
    """At least so much."""


class GroupsIll:
    """Makes them; each gives how it is healed."""

    def __init__(self, groups: SickGroups) -> None:
        self._groups = groups
        self._admin = AdminClient({"bootstrap.servers": groups.servers, "log_level": 0})

    def stuck(self, kind: Kind = READER) -> Ill:
        """At a record that is in the way."""
        name, heal = self._stands_at(kind, 7)
        return Ill((f"red group-stuck:{name}",), time.time(), heal, {"records": 13})

    def losing(self) -> Ill:
        """Retention overtakes it while it stands still."""
        name, heal = self._stands_at(READER, 7)
        since = time.time()
        for done in self._admin.delete_records([TopicPartition(name, 1, 12)]).values():
            done.result(SERVER_PATIENCE_S)
        return Ill((f"red group-stuck:{name}", f"red group-losing-records:{name}"), since, heal)

    def _stands_at(self, kind: Kind, offset: int) -> tuple[str, Callable[[], None]]:
        groups = self._groups
        name = groups.topic(2)
        groups.fill(name, {0: 20, 1: 20})
        leave = groups.join(kind, name, Habit(stuck_at=(1, offset)))
        wait_until(
            lambda: groups.committed(name, 1) == offset, SERVER_PATIENCE_S, f"{name} stands at the record"
        )
        return name, lambda: self._replace(leave, name)

    def _replace(self, leave: Callable[[], None], name: str) -> None:
        leave()
        self._groups.join(READER, name)

    def behind(self) -> Ill:
        """It reads all the time, and more is written."""
        groups, late_s = self._groups, 1_200.0
        name, since = groups.topic(), time.time() - late_s
        self._write(name, 2_000, since)
        groups.write(name, {0: 30})
        leave = groups.join(READER, name, Habit(pause_s=0.2))
        groups.wait_for(name, 1)

        def heal() -> None:
            groups.write_no_more(name)
            self._replace(leave, name)

        return Ill((f"amber group-behind:{name}",), since, heal, {"behind_s": late_s})

    def creeps(self) -> Ill:
        """It is an hour behind, and its lag gets less so slowly that it needs hours."""
        groups = self._groups
        name, since = groups.topic(), time.time() - HOUR_S
        self._write(name, 20_000, since)
        leave = groups.join(READER, name, Habit(pause_s=1.0))
        groups.wait_for(name, 1)

        def heal() -> None:
            leave()
            groups.join(READER, name, Habit(batch_s=1.0))

        return Ill((f"amber group-behind:{name}",), since, heal, {"behind_s": HOUR_S})

    def waits(self) -> Ill:
        """For the end of a transaction whose producer is gone."""
        groups = self._groups
        name = groups.open_transaction(KINDS[0]).group
        return Ill((f"amber open-transaction:{name}",), time.time(), groups.end_transactions)

    def _write(self, topic: str, count: int, at: float) -> None:
        producer = Producer({"bootstrap.servers": self._groups.servers, "log_level": 0})
        for _ in range(count):
            producer.produce(topic, b"v", partition=0, timestamp=round(1_000 * at))
        assert producer.flush(SERVER_PATIENCE_S) == 0


class Console:
    """One that watches, with everything that it ever said."""

    def __init__(self, live: Live) -> None:
        self._live = live
        self.said: dict[str, Problem] = {}

    @property
    def rows(self) -> Mapping[str, Problem]:
        return {f"{each.severity} {each.key}": each for each in self._live.feed.picture.problems.problems}

    def wait(self, what: str, fact: Callable[[Mapping[str, Problem]], bool]) -> Mapping[str, Problem]:
        def is_so(_: object) -> bool:
            rows = self.rows
            self.said |= rows
            return fact(rows)

        try:
            self._live.wait(is_so, 2 * SERVER_PATIENCE_S)
        except AssertionError:
            raise AssertionError(f"{what}: {[*self.rows]}") from None
        return self.rows


@pytest.fixture
def console(healed: Sandbox) -> Iterator[Console]:
    with Live(target(healed.bootstrap_servers)) as live:
        live.wait(is_whole)
        made = Console(live)
        made.wait("nothing at first", lambda rows: not _about_groups(rows))
        yield made


def _is_dated(problem: Problem | None) -> bool:
    return problem is not None and not problem.is_at_least


def _about_groups(rows: Mapping[str, Any]) -> list[str]:
    return [row for row in rows if row.split()[1].startswith(("group-", "open-transaction:"))]


def deployed_again_and_again(groups: SickGroups, name: str, is_over: Event) -> int:
    """All members leave, and others come."""
    count = 0
    while not is_over.is_set():
        leave = groups.join(KINDS[count % 2], name)
        groups.wait_for(name, groups.read(name) + DOZENS)
        leave()
        count += 1
    return count


def test_groups_go_wrong_and_get_well(
    console: Console, healed: Sandbox, tmp_path: Path, report: Report
) -> None:
    real, is_over = Real.of(healed, tmp_path), Event()
    with SickGroups(healed.bootstrap_servers) as groups, ThreadPoolExecutor(1) as deploying:
        busy, makes = groups.topic(2), GroupsIll(groups)
        groups.write(busy, {0: 5, 1: 5})
        deployments = deploying.submit(deployed_again_and_again, groups, busy, is_over)
        try:
            ill = [makes.stuck(), makes.losing(), makes.behind(), makes.creeps(), makes.waits()]
            wanted, began = {row for one in ill for row in one.rows}, time.monotonic()
            rows = console.wait("all are ill", lambda rows: all(_is_dated(rows.get(row)) for row in wanted))
            report("groups in trouble are in the list", f"{time.monotonic() - began:.1f} s")
            _check(ill, rows)
            problems = json.loads(real.ktui("status", "--json", "--groups", "30s").stdout)["wrong"]
            by_row = {f"{each['severity']} {each['key']}": each for each in problems}
            assert {*_about_groups(by_row)} == wanted
            for row in wanted:
                name = row.rpartition(":")[2]
                assert by_row[row]["next"] == f"ktui group why {name}"
            began = time.monotonic()
            for one in ill:
                one.heal()
            console.wait("all are well", lambda rows: not _about_groups(rows))
            report("they are well", f"{time.monotonic() - began:.1f} s")
        finally:
            is_over.set()
        report("deployments of a busy group meanwhile", str(deployments.result(SERVER_PATIENCE_S)))
        assert not [row for row in _about_groups(console.said) if busy in row]
        moments = {row: datetime.fromisoformat(by_row[row]["since"]).timestamp() for row in wanted}
        assert moments == pytest.approx({row: rows[row].since for row in wanted}, abs=SLACK_S)


def _check(ill: list[Ill], rows: Mapping[str, Problem]) -> None:
    for one in ill:
        cause, *others = (rows[row] for row in one.rows)
        assert cause.since == pytest.approx(one.since, abs=SLACK_S), cause
        assert {other.explained_by for other in others} <= {cause.key}
        for name, least in one.effect.items():
            assert getattr(cause.effect, name) >= least, cause
