"""Problem detection on 200,000 partitions, 1,000 groups and 500 connectors, when nothing or everything changes.

The responses are simulated, but they are decoded, reduced and checked as in the console.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from typing import Any, Final

import pytest

from ktui.adapters.cluster.events import ClusterEvent, QuorumObserved
from ktui.adapters.common.gc_tuning import collect_with_short_pauses
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.adapters.live.state_publisher import ClusterState, StatePublisher
from ktui.adapters.polling.topics import TopicsPoller
from ktui.adapters.problems.model import ProblemKind
from tests.adapters.polling.poll_states import state
from tests.benchmarks import churning_cluster as made
from tests.benchmarks.loop_slices import LoopSlices, measure_loop_slices
from tests.benchmarks.new_process import in_new_process
from tests.benchmarks.process_costs import typical_core_seconds
from tests.benchmarks.targets import assert_below
from tests.support.figures import Report
from tests.tui.builders import quorum
from tests.tui.harness import console

pytestmark = [pytest.mark.bench, pytest.mark.timeout(600)]

PIECE_S: Final = 0.050
UP_TO_DATE_S: Final = 0.5
CORE_PERCENT: Final = 1.0
SECONDS: Final = 30
SCREENS: Final = ("overview", "problems", "brokers", "topics", "partitions", "groups", "connectors", "events")
NAME: Final = "200,000 partitions, 1,000 groups, 500 connectors"
GROUPS_PER_S: Final = made.GROUPS // 60
"""The number of groups that are polled each second."""


class Watched:
    """A cluster whose responses the test supplies, and its latest state."""

    def __init__(self) -> None:
        self.pictures = StatePublisher(lambda cluster_state: self.changed.set(), is_beside=True)
        self.changed = asyncio.Event()
        room, self._told = state(brokers=made.BROKERS)
        self.topics = TopicsPoller(room, lambda fresh, gone, short: None)
        self.judging_s = 0.0
        self._look: Callable[..., Any] = self.pictures.problems.check
        self.pictures.problems.check = self._timed  # type: ignore[method-assign]

    def _timed(self, *seen: Any, now: float) -> Any:
        began = time.thread_time()
        try:
            return self._look(*seen, now=now)
        finally:
            self.judging_s += time.thread_time() - began

    async def read(self, raw: made.RawMetadata) -> list[ClusterEvent]:
        """Return the events from a Metadata response for all topics."""
        self._told.clear()
        self.topics._prefetched = asyncio.create_task(asyncio.sleep(0, raw))
        await self.topics.poll()
        return list(self._told)

    async def until(self, fact: Callable[[ClusterState], bool]) -> None:
        while not fact(self.pictures.picture):
            self.changed.clear()
            await self.changed.wait()


@asynccontextmanager
async def loaded(raw: made.RawMetadata, pieces: LoopSlices | None = None) -> AsyncIterator[Watched]:
    collect_with_short_pauses()
    watched, events = Watched(), list(made.beginning(time.time()))
    groups, connectors = made.groups(are_stuck=False), made.connectors(have_failed=False)
    with measure_loop_slices(pieces):
        await asyncio.sleep(0)
        watched.pictures(events)
        watched.pictures.take_groups(groups)
        watched.pictures.take_connectors(connectors)
        watched.pictures(await watched.read(raw))
        await watched.until(
            lambda cluster_state: (
                cluster_state.snapshot.topics.partition_count == made.TOPICS * made.PARTITIONS
            )
        )
    yield watched


@in_new_process
async def test_problem_list_updates_promptly_when_a_broker_and_all_groups_and_connectors_fail(
    report: Report,
) -> None:
    before, after = made.metadata(), made.metadata(made.DEAD)
    stuck, failed = made.groups(are_stuck=True), made.connectors(have_failed=True)
    at_first, later = LoopSlices(), LoopSlices()
    async with loaded(before, at_first) as watched:
        with measure_loop_slices(later):
            await asyncio.sleep(0)
            began = time.process_time()
            events = await watched.read(after)
            read_s = time.process_time() - began
            watched.pictures([made.brokers(time.time(), made.DEAD), *events])
            watched.pictures.take_groups(stuck)
            watched.pictures.take_connectors(failed)
            await watched.until(
                lambda cluster_state: bool(cluster_state.problems.of(ProblemKind.BROKER_MISSING))
            )
            took_s = time.process_time() - began - read_s
        wrong = watched.pictures.picture.problems
    assert [len(wrong.of(kind)) for kind in (ProblemKind.BROKER_MISSING, ProblemKind.GROUP_STUCK,
    ProblemKind.TASK_FAILED)] == [
        1, made.GROUPS, made.CONNECTORS,
    ]  # fmt: skip
    for what, pieces in (("first load", at_first), ("all changes", later)):
        report(
            f"{NAME}, {what}: the longest step of the loop",
            f"{1000 * pieces.longest_s:.0f} ms",
            f"< {1000 * PIECE_S:.0f} ms",
        )
        report("    where", pieces.where)
    report(
        f"{NAME}, all changes: the brokers' answer is read",
        f"{typical_core_seconds(read_s):.2f} s of a reference core",
    )
    report(
        f"{NAME}, all changes: all is known",
        f"{typical_core_seconds(took_s):.2f} s of a reference core",
        f"< {UP_TO_DATE_S} s",
    )
    assert_below(max(at_first.longest_s, later.longest_s), PIECE_S)
    assert_below(typical_core_seconds(took_s), UP_TO_DATE_S)


@in_new_process
async def test_problem_checks_use_little_cpu_while_a_broker_stays_down(report: Report) -> None:
    """Only the metadata log grows, and groups are polled in turn."""
    details = dict(made.groups(are_stuck=False).details)
    async with loaded(made.metadata(made.DEAD)) as watched:
        watched.pictures([made.brokers(time.time(), made.DEAD)])
        await watched.until(lambda cluster_state: bool(cluster_state.problems.of(ProblemKind.BROKER_MISSING)))
        watched.judging_s, began = 0.0, time.monotonic()
        for second in range(SECONDS):
            events: list[ClusterEvent] = [
                QuorumObserved(made.stamp(time.time()), quorum(epoch=second)),
                made.brokers(time.time(), made.DEAD),
            ]
            watched.pictures(events)
            details |= {
                f"group-{n:04}": made.group(n, is_stuck=False) for n in range(second, second + GROUPS_PER_S)
            }
            view: GroupsSnapshot = made.groups_of(dict(details))
            watched.pictures.take_groups(view)
            await asyncio.sleep(1.0)
        share = 100 * typical_core_seconds(watched.judging_s) / (time.monotonic() - began)
    report(
        f"{NAME}, a broker is down, nothing changes: what is wrong",
        f"{share:.2f} % of a reference core",
        f"< {CORE_PERCENT:.0f} %",
    )
    assert_below(share, CORE_PERCENT)


@in_new_process
async def test_no_screen_blocks_the_event_loop_when_a_broker_dies(report: Report) -> None:
    """Each affected screen gets the state from before and after the broker's death."""
    longest = LoopSlices()
    async with loaded(made.metadata()) as watched:
        before = watched.pictures.picture
        events = await watched.read(made.metadata(made.DEAD))
        watched.pictures([made.brokers(time.time(), made.DEAD), *events])
        watched.pictures.take_groups(made.groups(are_stuck=True))
        await watched.until(
            lambda cluster_state: len(cluster_state.problems.of(ProblemKind.GROUP_STUCK)) == made.GROUPS
        )
        for screen in SCREENS:
            async with console(size=(140, 45), first_screen=screen) as ui:
                assert ui.feed.on_picture is not None
                for cluster_state in (before, watched.pictures.picture):
                    with measure_loop_slices(longest):
                        await asyncio.sleep(0)
                        ui.feed.on_picture(cluster_state)
                        await asyncio.sleep(1.0)
    report(
        f"{NAME}, a broker dies: the longest step of the screen",
        f"{1000 * longest.longest_s:.0f} ms",
        f"< {1000 * PIECE_S:.0f} ms",
    )
    assert_below(longest.longest_s, PIECE_S)
