"""Each cause of lag, provoked on real clusters, is diagnosed and located correctly."""

import asyncio
import json
import time
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from types import MappingProxyType
from typing import Final

import pytest

from ktui.adapters.groups.why.facts import GroupFacts
from ktui.adapters.groups.why.finding import Finding, LagCause
from ktui.adapters.groups.why.inspection import GroupInspection
from ktui.adapters.groups.why.rules import diagnose_lag
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode
from tests.integration.real import Real
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.clients.readers import KINDS, Kind
from tests.support.clients.unhealthy_groups import AT_ONCE, ExpectedCause, UnhealthyGroups, healthy
from tests.support.live import target
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = pytest.mark.integration

HEALTHY: Final = 50
CONCURRENT_INSPECTIONS: Final = 12
"""Limited because all inspections query one coordinator."""
TURNS: Final = 5


async def inspected(
    servers: str,
    groups: Sequence[str],
    is_left_out: Callable[[str], bool] = lambda name: False,
    ready_at: Mapping[str, float] = MappingProxyType({}),
) -> dict[str, GroupFacts]:
    """Inspect the groups concurrently until each settles, then drop those that `is_left_out`.

    A group is not inspected before its `time.monotonic()` value in `ready_at`.
    """
    async with open_cluster(replace(target(servers), timeout_s=SERVER_PATIENCE_S)) as cluster:
        await cluster.snapshot()
        room = asyncio.Semaphore(CONCURRENT_INSPECTIONS)
        found: dict[str, GroupFacts] = {}

        async def inspect_group(name: str) -> None:
            async with room:
                await asyncio.sleep(ready_at.get(name, 0.0) - time.monotonic())
                facts = await GroupInspection(
                    cluster.pool, cluster.newest, name, timeout_s=10
                ).until_settled()
                if not is_left_out(name):
                    found[name] = facts

        await asyncio.gather(*map(inspect_group, groups))
    return found


def misdiagnoses(made: Sequence[ExpectedCause], servers: str) -> list[str]:
    """Return a line for each group whose reported cause or location is wrong."""
    ready_at = {one.group: one.made_at + one.young_s for one in made}
    seen = asyncio.run(inspected(servers, list(ready_at), ready_at=ready_at))
    return [
        f"{one.cause} of {one.group}: {diagnose_lag(seen[one.group])}, from {seen[one.group]}"
        for one in made
        if not is_correct(one, diagnose_lag(seen[one.group]))
    ]


def is_correct(sick: ExpectedCause, found: Sequence[Finding]) -> bool:
    """Return whether the cause is reported once, in the right place, with no unexpected other cause."""
    reported = [one for one in found if one.cause is sick.cause]
    others = {one.cause for one in found} - {sick.cause} - sick.besides
    if len(reported) != 1 or others:
        return False
    (one,) = reported
    pairs = (
        (sick.partition, one.partition),
        (sick.offset, one.offset),
        (sick.producer_id, one.producer_id),
        (sick.key, one.key),
    )
    return all(expected in (None, is_reported) for expected, is_reported in pairs)


def kinds_of(cluster: Sandbox) -> tuple[Kind, ...]:
    """Return the usable client kinds. ZooKeeper clusters support only the classic protocol."""
    is_kraft = cluster.status().mode is SandboxMode.KRAFT
    return tuple(kind for kind in KINDS if is_kraft or kind.protocol == "classic")


def lose_broker_3(cluster: Sandbox, sick: ExpectedCause) -> None:
    """Kill broker 3 and wait until the group's partition has no leader."""
    cluster.inject_fault(FaultAction.KILL, "broker-3")
    client = Librdkafka(cluster.bootstrap_servers)
    wait_until(
        lambda: client.topic(sick.group)[sick.partition or 0].leader < 0, SERVER_PATIENCE_S, "nobody leads it"
    )


@pytest.mark.extended
@pytest.mark.parametrize("turn", range(TURNS))
def test_lag_diagnosis_names_the_right_cause_for_each_kind_of_unhealthy_consumer_group(
    healed: Sandbox, tmp_path: Path, turn: int
) -> None:
    """The groups run concurrently, with different clients in each turn."""
    kinds = kinds_of(healed)
    # Only Streams groups have source topics, and test_group_types.py covers those.
    causes = [cause for cause in LagCause if cause is not LagCause.MISSING_SOURCE_TOPIC]
    with UnhealthyGroups(healed.bootstrap_servers) as groups:
        made = groups.make(
            {cause: kinds[(number + turn) % len(kinds)] for number, cause in enumerate(causes)}
        )
        by_cause = {one.cause: one for one in made}
        trouble = by_cause.pop(LagCause.BROKER_PROBLEM)
        wrong = misdiagnoses(list(by_cause.values()), healed.bootstrap_servers)
        assert not wrong, "\n".join(wrong)
        lose_broker_3(healed, trouble)
        document = json.loads(Real.of(healed, tmp_path).done("group", "why", trouble.group, "--json"))
        assert [(one["cause"], one["topic"], one["partition"]) for one in document["causes"]] == [
            ("broker-trouble", trouble.group, 1)
        ]
        healed.up()


@pytest.mark.extended
def test_lag_diagnosis_detects_stuck_or_killed_consumers_and_imminent_record_loss(
    cluster: Sandbox,
) -> None:
    kind = KINDS[0]
    with UnhealthyGroups(cluster.bootstrap_servers) as groups, ThreadPoolExecutor(AT_ONCE) as pool:
        makers = (groups.stuck_at_the_first, groups.killed, groups.nearly_full)
        made = list(pool.map(lambda make: make(kind), makers))
        assert misdiagnoses(made, cluster.bootstrap_servers) == []


@pytest.mark.extended
def test_lag_diagnosis_finds_no_problem_in_healthy_consumer_groups(cluster: Sandbox) -> None:
    kinds = kinds_of(cluster)
    with UnhealthyGroups(cluster.bootstrap_servers) as groups, ThreadPoolExecutor(AT_ONCE) as pool:
        names = list(
            pool.map(lambda number: healthy(groups, kinds[number % len(kinds)], number), range(HEALTHY))
        )
        for _ in range(3):
            seen = asyncio.run(inspected(cluster.bootstrap_servers, names, groups.is_late))
            assert seen
            assert [
                f"{diagnose_lag(facts)}, from {facts}" for facts in seen.values() if diagnose_lag(facts)
            ] == []
