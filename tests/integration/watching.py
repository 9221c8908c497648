"""Compares the problems in an idle console, in `ktui status` and in a console that starts later."""

import json
import time
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Final

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.problems.model import Problem
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.tui.problems.verdict import health_verdict
from ktui.widgets.text.cells import Tone
from tests.integration.real import Real
from tests.support.figures import Report
from tests.support.live import Live, is_fully_loaded, target
from tests.support.patience import SERVER_PATIENCE_S

SLACK_S: Final = 2.0
"""Servers record times in whole seconds, and some record only when they noticed a change."""


@dataclass
class Watcher:
    live: Live
    real: Real
    report: Report
    kind: str
    of: ConnectionConfig
    where: tuple[str, ...] = ()
    """The options of `ktui status`, other than the brokers."""
    at: str | None = None
    """Alternative broker addresses."""

    def wait(self, what: str, *wrong: str) -> ProblemsSnapshot:
        """Wait until exactly these problems are reported, each in the form `red broker-missing:3`."""
        return self.wait_for(what, lambda view: sorted(map(row, view.counted_problems)) == sorted(wrong))

    def wait_for(self, what: str, fact: Callable[[ProblemsSnapshot], object]) -> ProblemsSnapshot:
        """Wait until the problems satisfy the condition, and report any others that appeared meanwhile."""
        began = time.monotonic()
        passed = dict.fromkeys([self._rows()])

        def is_met(_: object) -> bool:
            passed[self._rows()] = None
            return bool(fact(self.view))

        try:
            self.live.wait(is_met, 1.5 * SERVER_PATIENCE_S)
        except AssertionError as error:
            way = " → ".join(rows or "nothing" for rows in passed)
            raise AssertionError(f"{what}: {way}, {[*map(row, self.view.problems)]}, {error}") from None
        took = f"{time.monotonic() - began:.1f} s"
        self.report(f"{self.kind}: {what}", took, " → ".join(rows or "nothing" for rows in passed))
        return self.view

    def _rows(self) -> str:
        return ", ".join(map(row, self.view.counted_problems))

    @property
    def view(self) -> ProblemsSnapshot:
        return self.live.feed.cluster_state.problems

    def status(self, *words: str) -> Mapping[str, Any]:
        """Return the problems that count in `ktui status`, by severity and key."""
        return {
            f"{each['severity']} {each['key']}": each
            for each in self.listed(*words).values()
            if each["explained_by"] is None and each["severity"] != "note"
        }

    def listed(self, *words: str) -> Mapping[str, Any]:
        """Return all problems that `ktui status` lists, by key."""
        return {each["key"]: each for each in self.status_document(*words)["wrong"]}

    def status_document(self, *words: str) -> Mapping[str, Any]:
        """Return the JSON document of `ktui status`."""
        servers = self.at or self.real.cluster.bootstrap_servers
        ran = self.real.ktui_at(servers, "status", "--json", *self.where, *words)
        assert ran.stdout, ran.stderr
        document: Mapping[str, Any] = json.loads(ran.stdout)
        return document

    def check_late_console(
        self, *wrong: str, not_known: Collection[str] = (), live_log: bool = False
    ) -> None:
        """Check that a console that starts now reports the same problems, with the same start time or a later bound.

        With `live_log`, the console follows the metadata log, which has the exact time.
        """
        with Live(replace(self.of, live_log=live_log)) as late:

            def is_same(_: object) -> bool:
                view = late.feed.cluster_state.problems
                is_dated = not live_log or not any(problem.is_at_least for problem in view.counted_problems)
                is_reported = sorted(map(row, view.counted_problems)) == sorted(wrong)
                return is_reported and is_dated and {*not_known} <= {*view.not_known}

            late.wait(is_same)
            state = late.feed.cluster_state
            assert health_verdict(state.snapshot, state.problems).tone is not Tone.GOOD
            for problem in state.problems.counted_problems:
                before = self.view.by_key[problem.key]
                assert problem.since is not None
                assert before.since is not None
                if abs(problem.since - before.since) > SLACK_S:
                    assert problem.is_at_least, (before, problem)
                    assert problem.since > before.since, (before, problem)


def row(problem: Problem) -> str:
    return f"{problem.severity} {problem.key}"


def watching(
    cluster: Sandbox, of: ConnectionConfig, state: Path, report: Report, *where: str
) -> Iterator[Watcher]:
    """Watch a healthy cluster, for use in fixtures."""
    kind = "ZooKeeper" if cluster.zookeeper else "KRaft"
    with Live(of) as live:
        live.wait(is_fully_loaded)
        made = Watcher(live, Real.of(cluster, state), report, kind, of, where)
        made.wait("nothing at first")
        yield made


def watching_brokers(cluster: Sandbox, state: Path, report: Report) -> Iterator[Watcher]:
    """Watch a healthy cluster through its brokers' addresses only."""
    yield from watching(cluster, target(cluster.bootstrap_servers), state, report)
