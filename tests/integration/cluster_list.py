"""Follows three clusters in the cluster list while they fail and recover."""

import re
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Final

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from tests.integration.cluster_profiles import configured
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.clients.readers import KINDS, MemberBehaviour
from tests.support.clients.unhealthy_groups import UnhealthyGroups
from tests.support.clusters.factory import discard, new_sandbox
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import Terminal, ktui
from tests.tui.clusters.known_clusters import profile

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


@contextmanager
def three_clusters(directory: Path) -> Iterator[list[Sandbox]]:
    """Start three clusters, the first with two brokers."""
    quick = {"broker.heartbeat.interval.ms": "500", "broker.session.timeout.ms": "3000"}
    specs = [
        SandboxSpec(
            SandboxMode.KRAFT, directory / str(at), brokers=1 + (at == 0), controllers=1, properties=quick
        )
        for at in range(3)
    ]
    sandboxes = [new_sandbox(spec, has_faults=True) for spec in specs]
    try:
        with ThreadPoolExecutor() as pool:
            list(pool.map(Sandbox.up, sandboxes))
        yield sandboxes
    finally:
        for sandbox in sandboxes:
            discard(sandbox)


def fail_and_recover(three: list[Sandbox], directory: Path) -> None:
    """Check the list after each event."""
    loses, sticks, away = three
    Librdkafka(loses.bootstrap_servers).create("orders", 4, 2, settings={"min.insync.replicas": "1"})
    names = ("loses", "sticks", "away")
    env = configured(
        directory, *(profile(name, one.bootstrap_servers) for name, one in zip(names, three, strict=True))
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
        expect(REPORTED_WITHIN_S, "broker 2 is down", "▲ loses", "● away", "● sticks")
        groups.fill(group, {0: 40})
        expect(STUCK_S, "is stuck", "✕ sticks", "▲ loses", "● away")
        away.down(at_once=True)
        expect(REPORTED_WITHIN_S, "not responding since", "✕ sticks", "▲ loses", "? away")
        away.up()
        expect(REPORTED_WITHIN_S, "healthy again", "✕ sticks", "▲ loses", "● away")
