"""The cluster list in a real terminal, on real clusters."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from tests.integration.cluster_profiles import configured
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.clients.readers import KINDS, MemberBehaviour
from tests.support.clients.unhealthy_groups import UnhealthyGroups
from tests.support.network.non_kafka_servers import closed_port
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import Terminal, ktui
from tests.tui.clusters.known_clusters import TYPED_PASSWORD, profile

pytestmark = pytest.mark.integration

SIZES: Final = ((80, 24), (160, 45))
REPORTED_WITHIN_S: Final = 20.0
"""One refresh of the list, plus the time that Kafka takes to detect a dead broker."""
STUCK_S: Final = 120.0
ROW: Final = re.compile(r"^[▌ ]([✕▲?○●]) (\S+) ")


def listed(*rows: str) -> Callable[[list[str]], bool]:
    """Return a check that the list starts with these symbols and names, in this order."""

    def is_met(lines: list[str]) -> bool:
        return [" ".join(found.groups()) for line in lines if (found := ROW.match(line))][
            : len(rows)
        ] == list(rows)

    is_met.__name__ = ", ".join(rows)
    return is_met


@pytest.mark.kraft
def test_production_cluster_is_locked_against_writes_again_after_switching_away_and_back(
    cluster: Sandbox, tmp_path: Path
) -> None:
    env = configured(
        tmp_path,
        profile("first", cluster.bootstrap_servers, 'environment = "production"'),
        profile("second", cluster.bootstrap_servers, 'environment = "production"'),
        profile("typed", closed_port(), TYPED_PASSWORD),
    )
    with Terminal(ktui("-p", "first", "--allow-writes"), columns=120, rows=30, env=env) as terminal:
        terminal.wait_for("3/3 brokers")
        assert "locked" not in terminal.screen_text()[0]
        terminal.send(b":clusters\r")
        terminal.wait_for(lambda lines: sum(" 3/3 " in line for line in lines) == 2)
        terminal.wait_for("press enter to log in")
        terminal.send(b":second\r")
        terminal.wait_for(lambda lines: " second " in lines[0] and "locked" in lines[0] and "3/3" in lines[0])
        terminal.send(b":clusters\r")
        terminal.wait_for("3 clusters")
        terminal.send(b":typed\r")
        terminal.wait_for("profiles.typed.client.sasl.password:")  # The list shows the short name.
        terminal.send(b"\x04")
        terminal.wait_for("no secret was entered")
        terminal.send(b":first\r")
        terminal.wait_for(lambda lines: " first " in lines[0] and "locked" in lines[0])
        terminal.send(b":clusters\r")
        terminal.wait_for("3 clusters")
        terminal.press("q")
        assert terminal.wait_exit() == 0


@pytest.fixture
def three(tmp_path: Path) -> Iterator[list[Sandbox]]:
    """Start three clusters, the first with two brokers."""
    specs = [
        SandboxSpec(SandboxMode.KRAFT, tmp_path / str(at), brokers=1 + (at == 0), controllers=1)
        for at in range(3)
    ]
    sandboxes = [Sandbox(spec, is_guarded=True) for spec in specs]
    try:
        with ThreadPoolExecutor() as pool:
            list(pool.map(Sandbox.up, sandboxes))
        yield sandboxes
    finally:
        for sandbox in sandboxes:
            sandbox.down(deletes_data=True, at_once=True)


@pytest.mark.matrix
def test_cluster_list_is_reordered_by_severity_as_clusters_fail_and_recover(
    three: list[Sandbox], tmp_path: Path
) -> None:
    loses, sticks, away = three
    Librdkafka(loses.bootstrap_servers).create("orders", 4, 2, settings={"min.insync.replicas": "1"})
    names = ("loses", "sticks", "away")
    env = configured(
        tmp_path, *(profile(name, one.bootstrap_servers) for name, one in zip(names, three, strict=True))
    )
    with ExitStack() as stack:
        groups = stack.enter_context(UnhealthyGroups(sticks.bootstrap_servers))
        group = groups.topic()
        groups.join(KINDS[0], group, MemberBehaviour(stuck_at=(0, 30)))
        for count in (10, 20):
            groups.fill(group, {0: 10})
            wait_until(
                lambda count=count: groups.committed(group, 0) == count, SERVER_PATIENCE_S, "it has committed"
            )
        terminals = [stack.enter_context(Terminal(ktui(), columns=w, rows=h, env=env)) for w, h in SIZES]

        def expect(limit_s: float, words: str, *rows: str) -> None:
            for terminal in terminals:
                terminal.wait_for(listed(*rows), 2 * limit_s)
                terminal.wait_for(words)

        expect(60, "all healthy", "● away", "● loses", "● sticks")
        loses.inject_fault(FaultAction.KILL, "broker-2")
        expect(REPORTED_WITHIN_S, "broker 2 is missing", "▲ loses", "● away", "● sticks")
        groups.fill(group, {0: 40})
        expect(STUCK_S, "is stuck", "✕ sticks", "▲ loses", "● away")
        away.down(at_once=True)
        expect(REPORTED_WITHIN_S, "not responding since", "✕ sticks", "▲ loses", "? away")
        away.up()
        expect(REPORTED_WITHIN_S, "healthy again", "✕ sticks", "▲ loses", "● away")
