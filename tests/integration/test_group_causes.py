"""Each cause of a lag made on purpose on real clusters: the right one is told, and where it is."""

from __future__ import annotations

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

from ktui.adapters.groups.causes.facts import GroupFacts
from ktui.adapters.groups.causes.finding import Finding, LagCause
from ktui.adapters.groups.causes.inspection import GroupInspection
from ktui.adapters.groups.causes.rules import diagnose_lag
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
AT_ONCE_LOOKED_AT: Final = 12
"""Groups; all ask one coordinator."""
TURNS: Final = 5


async def inspected(
    servers: str,
    groups: Sequence[str],
    is_left_out: Callable[[str], bool] = lambda name: False,
    ready_at: Mapping[str, float] = MappingProxyType({}),
) -> dict[str, GroupFacts]:
    """Side by side, each until nothing more is to be decided; `is_left_out` is asked then.

    `ready_at`: not before this `time.monotonic()`.
    """
    async with open_cluster(replace(target(servers), timeout_s=SERVER_PATIENCE_S)) as cluster:
        await cluster.snapshot()
        room = asyncio.Semaphore(AT_ONCE_LOOKED_AT)
        found: dict[str, GroupFacts] = {}

        async def look(name: str) -> None:
            async with room:
                await asyncio.sleep(ready_at.get(name, 0.0) - time.monotonic())
                facts = await GroupInspection(
                    cluster.pool, cluster.newest, name, timeout_s=10
                ).until_settled()
                if not is_left_out(name):
                    found[name] = facts

        await asyncio.gather(*map(look, groups))
    return found


def wrongs(made: Sequence[ExpectedCause], servers: str) -> list[str]:
    """A line for each group that is told another cause, or another place."""
    ready_at = {one.group: one.made_at + one.young_s for one in made}
    seen = asyncio.run(inspected(servers, list(ready_at), ready_at=ready_at))
    return [
        f"{one.cause} of {one.group}: {diagnose_lag(seen[one.group])}, from {seen[one.group]}"
        for one in made
        if not is_right(one, diagnose_lag(seen[one.group]))
    ]


def is_right(sick: ExpectedCause, found: Sequence[Finding]) -> bool:
    """This cause once, at the right place, and no other but those that it has as well."""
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
    """Brokers of ZooKeeper clusters know the classic protocol only."""
    is_kraft = cluster.status().mode is SandboxMode.KRAFT
    return tuple(kind for kind in KINDS if is_kraft or kind.protocol == "classic")


def lose_broker_3(cluster: Sandbox, sick: ExpectedCause) -> None:
    """Until its partition has no leader."""
    cluster.inject_fault(FaultAction.KILL, "broker-3")
    client = Librdkafka(cluster.bootstrap_servers)
    wait_until(
        lambda: client.topic(sick.group)[sick.partition or 0].leader < 0, SERVER_PATIENCE_S, "nobody leads it"
    )


@pytest.mark.matrix
@pytest.mark.parametrize("turn", range(TURNS))
def test_each_cause_is_told(healed: Sandbox, tmp_path: Path, turn: int) -> None:
    """Side by side; in each turn by other clients."""
    kinds = kinds_of(healed)
    with UnhealthyGroups(healed.bootstrap_servers) as groups:
        made = groups.make(
            {cause: kinds[(number + turn) % len(kinds)] for number, cause in enumerate(LagCause)}
        )
        by_cause = {one.cause: one for one in made}
        trouble = by_cause.pop(LagCause.BROKER_TROUBLE)
        assert wrongs(list(by_cause.values()), healed.bootstrap_servers) == []
        lose_broker_3(healed, trouble)
        document = json.loads(Real.of(healed, tmp_path).done("group", "why", trouble.group, "--json"))
        assert [(one["cause"], one["topic"], one["partition"]) for one in document["causes"]] == [
            ("broker-trouble", trouble.group, 1)
        ]
        healed.up()


@pytest.mark.matrix
def test_rarer_ways_to_be_behind(cluster: Sandbox) -> None:
    kind = KINDS[0]
    with UnhealthyGroups(cluster.bootstrap_servers) as groups, ThreadPoolExecutor(AT_ONCE) as pool:
        makers = (groups.stuck_at_the_first, groups.killed, groups.nearly_full)
        made = list(pool.map(lambda make: make(kind), makers))
        assert wrongs(made, cluster.bootstrap_servers) == []


@pytest.mark.matrix
def test_healthy_groups_have_no_cause(cluster: Sandbox) -> None:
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
