"""Runs ktui through each bootstrap broker before, during and after one combination of faults."""

import gzip
import json
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import ExitStack
from typing import Final

from tests.support.clients.independent import becomes_true
from tests.support.partitions import claims, invariants
from tests.support.partitions.claims import HealthClaim
from tests.support.partitions.invariants import Evidence
from tests.support.partitions.lab import POLL_S, Lab
from tests.support.partitions.observer import values_in
from tests.support.partitions.probes import Partition
from tests.support.partitions.truth import BROKERS, Truth
from tests.support.patience import CATCH_UP_PATIENCE_S, SERVER_PATIENCE_S, SHORT_TIMEOUT_S
from tests.support.programs.fork_server import Command
from tests.support.programs.watch_process import HOST, fetch, free_port

TOPICS: Final = {
    "usual": ([[1, 2, 3], [2, 3, 1], [3, 1, 2]], 2),
    "lenient": ([[1, 3], [2, 1], [3, 2]], 1),
}
"""The replica assignment and min ISR of each topic."""
QUIET_S: Final = 2.0
MAX_UNSTEADY_PERIODS: Final = 4
_BACKUP: Final = "saved.jsonl.gz"
_STATUS: Final = ("status", "--json")
_COMMANDS: Final = (
    _STATUS,
    ("topic", "describe", *TOPICS, "--json"),
    ("broker", "safe-to-stop", "--json"),
    ("topic", "backup", "usual", _BACKUP),
    ("tail", "lenient", "--from", "earliest", "--fields", "value", "--json"),
)
_SHOWN_METRICS: Final = ("ktui_problem", "ktui_up", "ktui_not_known", "ktui_partitions")
_SHOWN_FIELDS: Final = ("wrong", "not_known", "counts", "metadata_frozen", "controller", "faults")

Acknowledged = Mapping[Partition, frozenset[str]]
HealthCheck = Callable[[HealthClaim], Iterable[str]]


class TruthChangedError(AssertionError):
    """The cluster changed while ktui was reading it, so no output can be judged."""


class Trial(ExitStack):
    """The ktui processes of one combination. Each check returns a report of its violations, or an empty string."""

    def __init__(self, lab: Lab, *, uses_direct_source: bool) -> None:
        super().__init__()
        self._lab = lab
        self._uses_direct_source = uses_direct_source
        source = ("-z", zookeeper) if (zookeeper := lab.sandbox.zookeeper) else ("--live-log",)
        self._options = ("--timeout", f"{SHORT_TIMEOUT_S:g}s", *(source if uses_direct_source else ()))
        self._names = {
            f"{HOST}:{node.port}" if node.role == "zookeeper" else str(node.id): name
            for name, node in lab.nodes.items()
        }
        self._watchers: dict[int, tuple[int, Command]] = {}

    def start_watchers(self) -> str:
        for broker in BROKERS:
            port = free_port()
            self._watchers[broker] = port, self._start(broker, "watch", "--listen", f"{HOST}:{port}")

        def violations() -> str:
            return "\n".join(self._judge_watchers(invariants.check_recovery))

        return "" if becomes_true(lambda: not violations(), CATCH_UP_PATIENCE_S) else violations()

    def check_under_faults(self) -> str:
        return self._in_steady_state("under faults", lambda: self._lab.settle(QUIET_S), self._judge_faulty)

    def heal_and_check(self) -> str:
        # A stale view can equal the healed one, just before the broker replays the updates that it missed.
        return self._in_steady_state("after healing", lambda: self._lab.heal(QUIET_S), self._judge_healed)

    def _in_steady_state(
        self, phase: str, settle: Callable[[], Truth], judge: Callable[[Truth], Iterable[str]]
    ) -> str:
        """Judge ktui while the truth holds still. A violation that was found in a steady period is always kept."""
        for _ in range(MAX_UNSTEADY_PERIODS):
            truth = settle()
            found = []
            change = None
            try:
                found.extend(judge(truth))
            except TruthChangedError as error:
                change = error
            if found:
                return "\n\n".join([f"=== {phase}\n{truth}", *found])
            if change is None:
                return ""
            print(change)  # noqa: T201 - pytest shows it with a failure
        raise change

    def _judge_faulty(self, truth: Truth) -> Iterator[str]:
        evidence = Evidence(truth, self._uses_direct_source)
        acknowledged = {key: frozenset(values) for key, values in self._lab.observer.acknowledged.items()}
        for broker, command in self._run(truth, evidence.brokers, _COMMANDS):
            yield from _report(broker, self._check(command, evidence, acknowledged), _output(command))
        yield from self._await_watchers(
            truth, lambda claim: invariants.check_health(evidence, claim, self._names)
        )

    def _judge_healed(self, truth: Truth) -> Iterator[str]:
        for broker, command in self._run(truth, BROKERS, [_STATUS]):
            yield from _report(
                broker, invariants.check_recovery(claims.status_claim(command)), _output(command)
            )
        yield from self._await_watchers(truth, invariants.check_recovery)

    def _check(self, command: Command, evidence: Evidence, acknowledged: Acknowledged) -> Iterable[str]:
        if command.code not in range(5) or "--help" in command.stderr:
            return ["exit: the command hung, crashed or was rejected"]
        match command.words:
            case ("status", *_):
                return invariants.check_health(evidence, claims.status_claim(command), self._names)
            case ("topic", "describe", *_):
                return invariants.check_description(evidence, claims.described_leaders(command))
            case ("broker", *_):
                return invariants.check_stops(evidence, claims.stop_answers(command))
            case ("topic", "backup", *_) if command.code and not evidence.shows_configs:
                return ()
            case ("topic", "backup", topic, *_):
                is_complete = command.code == 0
                text = gzip.decompress((command.home / _BACKUP).read_bytes()).decode() if is_complete else ""
            case ("tail", topic, *_):
                is_complete = claims.is_tail_complete(command)
                text = command.stdout
        read = values_in(text)
        unread = {key: len(values - read) for key, values in acknowledged.items() if key[0] == topic}
        return invariants.check_read(evidence, unread, is_complete=is_complete)

    def _start(self, broker: int, *words: str) -> Command:
        command = self._lab.ktui(broker, *words, *self._options)
        self.callback(command.kill)
        return command

    def _run(
        self, truth: Truth, brokers: Iterable[int], commands: Iterable[tuple[str, ...]]
    ) -> list[tuple[int, Command]]:
        """Run all commands through all of these brokers at once."""
        started = [(broker, self._start(broker, *words)) for broker in brokers for words in commands]
        try:
            self._observe_until(
                truth, lambda: all(command.has_exited() for _, command in started), SERVER_PATIENCE_S
            )
        finally:
            for _, command in started:
                command.kill()
        return started

    def _await_watchers(self, truth: Truth, check: HealthCheck) -> list[str]:
        """Give the watchers time to poll, and return the violations that remain."""
        found: list[str] = []

        def have_caught_up() -> bool:
            found[:] = self._judge_watchers(check)
            return not found

        if not have_caught_up():
            self._observe_until(truth, have_caught_up, CATCH_UP_PATIENCE_S)
        return found

    def _judge_watchers(self, check: HealthCheck) -> Iterator[str]:
        for broker, (port, command) in self._watchers.items():
            try:
                page = fetch(port, "/metrics")
            except OSError as error:
                yield from _report(broker, [f"exit: no metrics: {error}"], repr(command))
            else:
                shown = [line for line in page.splitlines() if line.startswith(_SHOWN_METRICS)]
                output = "\n".join([f"$ ktui {' '.join(command.words)}", *shown])
                yield from _report(broker, check(claims.watch_claim(page)), output)

    def _observe_until(self, truth: Truth, condition: Callable[[], bool], within_s: float) -> None:
        """Keep writing until the condition holds or the time is up. Raises TruthChangedError."""
        deadline = time.monotonic() + within_s
        is_over = False
        while not is_over:
            time.sleep(POLL_S)
            is_over = condition() or time.monotonic() > deadline
            if (now := self._lab.observe()) != truth:
                raise TruthChangedError(f"the cluster changed from\n{truth}\nto\n{now}\n")


def _report(broker: int, violations: Iterable[str], output: str) -> Iterator[str]:
    if lines := [f"VIOLATION through broker {broker}: {violation}" for violation in violations]:
        yield "\n".join([*lines, output])


def _output(command: Command) -> str:
    """Return the part of a command's output that explains its verdict, and the directory that has all of it."""
    shown = " ".join(command.stdout[-200:].split())
    if command.words[0] in ("status", "broker") and command.code >= 0:
        document = command.document
        nodes = [
            {key: node[key] for key in ("id", "answer", "unverified", "blocks")}
            for node in document.get("nodes", ())
        ]
        parts = nodes or [{key: document[key]} for key in _SHOWN_FIELDS if key in document]
        shown = "\n".join(map(json.dumps, parts))
    return f"$ ktui {' '.join(command.words)}\n{shown}\n{command.stderr}[exit {command.code}, output in {command.home}]"
