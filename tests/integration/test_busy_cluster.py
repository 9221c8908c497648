"""Half an hour of a busy but healthy cluster, where clients join, leave and rebalance constantly."""

import os
import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from threading import Event
from typing import Final
from uuid import uuid4

import pytest

from ktui.adapters.problems.model import Severity
from ktui.adapters.sandbox.cluster import Sandbox
from tests.integration.watching import row
from tests.support.clients.independent import Librdkafka
from tests.support.clients.readers import KINDS, MemberBehaviour
from tests.support.clients.unhealthy_groups import UnhealthyGroups, healthy
from tests.support.figures import Report
from tests.support.live import Live, is_fully_loaded, target

pytestmark = [pytest.mark.integration, pytest.mark.extended]

MINUTES: Final = float(os.environ.get("KTUI_TEST_BUSY_MINUTES", "30"))
SORTS: Final = 8
POLL_S: Final = 0.2
MAX_WARNING_S: Final = 15.0
"""How long a warning may last, because a briefly lagging replica is reported too."""


def churn_topics(servers: str, is_over: Event) -> int:
    client = Librdkafka(servers)
    count = 0
    while not is_over.is_set():
        name = f"release-{uuid4().hex[:8]}"
        client.create(name, 6, 3)
        is_over.wait(5)
        client.delete(name)
        count += 1
    return count


def replace_members(groups: UnhealthyGroups, is_over: Event) -> int:
    """Replace the members of a group one after another, and return how many were replaced."""
    name = groups.topic(4)
    count = 0
    groups.write(name, dict.fromkeys(range(4), 2.0))
    leaving = [groups.join(KINDS[1], name) for _ in range(3)]
    while not is_over.wait(10):
        leaving.append(groups.join(KINDS[1], name))
        leaving.pop(0)()
        count += 1
    return count


def watch(cluster: Sandbox, stood: dict[str, float]) -> None:
    """Record for how many seconds each problem is shown."""
    with Live(target(cluster.bootstrap_servers)) as live:
        live.wait(is_fully_loaded)
        began = before = time.monotonic()
        while (now := time.monotonic()) - began < 60 * MINUTES:
            for problem in live.feed.cluster_state.problems.counted_problems:
                stood[row(problem)] += now - before
            before = now
            time.sleep(POLL_S)


@pytest.mark.kraft
@pytest.mark.timeout(60 * MINUTES + 600)
def test_busy_but_healthy_cluster_triggers_no_critical_problem_and_only_brief_warnings(
    healed: Sandbox, report: Report
) -> None:
    stood: defaultdict[str, float] = defaultdict(float)
    is_over = Event()
    with UnhealthyGroups(healed.bootstrap_servers) as groups, ThreadPoolExecutor(2) as pool:
        for number in range(SORTS):
            healthy(groups, KINDS[number % len(KINDS)], number)
        restless = groups.topic(2)
        groups.write(restless, {0: 2, 1: 2})
        groups.join(KINDS[0], restless, MemberBehaviour(stays_s=45))
        working = [
            pool.submit(churn_topics, healed.bootstrap_servers, is_over),
            pool.submit(replace_members, groups, is_over),
        ]
        try:
            watch(healed, stood)
        finally:
            is_over.set()
        report(f"topics made and deleted in {MINUTES:.0f} min", str(working[0].result()))
        report("members replaced", str(working[1].result()))
    for each, seconds in stood.items():
        report(each, f"{seconds:.1f} s")
    assert not [each for each in stood if each.startswith(Severity.RED)]
    assert max(stood.values(), default=0.0) < MAX_WARNING_S
