"""The rows of the console: the CPU time and the wall time from some keys to the screen that they lead to."""

import re
import shlex
import sys
from collections.abc import Iterator
from typing import Final, NamedTuple

import psutil

from tests.benchmarks.peers.runs import RunCost
from tests.benchmarks.peers.survey.lab import Lab, app_topics
from tests.benchmarks.peers.survey.row import Size
from tests.support.programs.terminal import NeverShown, Terminal

UNTIMED: Final = frozenset({"connectors", "mirror", "dlq", "reassignments", "safe-to-stop"})
"""The screens that need other servers, and the other names of screens."""
_WITHIN_S: Final = 30


class Step(NamedTuple):
    """The text to type, and the pattern of the screen that it leads to. A step without a name is not reported."""

    name: str
    typed: str
    shown: str


def steps(size: Size) -> Iterator[Step]:
    last = app_topics(size)[-1]
    yield Step("overview", "", r"Consumer groups +[\d,]+")
    yield from _table("topics", r"Topics +\d+ .*NAME +PART.*▌", last, rf"Topics +1 of.*{last}")
    yield from _table("partitions", r"Partitions +[\d,]+ of.*app-0", last, r"Partitions +4 of")
    yield from _table("groups", r"g-\d+ +no (?:members|consumers) +\S+ +\d", "g-0099", r"Groups +1 of")
    yield from _table("acls", r"ACLs +[\d,]+ of.*User:", "app-0049", r"ACLs +10 of")
    for name, shown in {
        "brokers": r"Brokers +3.*127\.0\.0\.1",
        "problems": "SINCE +PROBLEM|No problems",
        "events": "TIME +EVENT",
        "quorum": "voters caught up",
        "prefixes": r"in \d+ prefix.*app- ",
        "review": "topics reviewed",
        "chart": r"Chart +\[messages\].*┤",
        "reassignments": "No reassignments",
        "safe-to-stop": r"Safe to stop\?.*would be offline",
        "latency": r"ID +STATUS.*\dms",
        "upgrade": r"metadata\.version",
        "users": r"SCRAM users +\d",
        "quotas": r"Quotas +\d",
        "schemas": "orders-value",
        "transactions": "No open transactions",
    }.items():
        yield Step(name, f":{name}\r", shown)
    yield Step("tail", f":tail json-{size.records}\r", r"OFFSET.*\bc\d+")


def _table(name: str, shown: str, text: str, filtered: str) -> Iterator[Step]:
    yield Step(name, f":{name}\r", shown)
    yield Step(f"{name}, filter", f"/{text}", filtered)
    yield Step("", "\x1b", r"\A(?!.*esc to clear)")


def measure_console(lab: Lab, size: Size) -> dict[str, RunCost | str]:
    """Open one console, and return the cost of each step, or the reason why it failed."""
    lab.populate(size)
    lab.filled("json", size)
    words = [*shlex.split(lab.program), "-b", lab.address, "--schema-registry", lab.registry.url]
    with Terminal(words, columns=160, rows=45) as terminal:
        process = psutil.Process(terminal.pid)
        costs = {step.name: _measure_step(terminal, process, step) for step in steps(size)}
    return {f"console: {name}": cost for name, cost in costs.items() if name}


def _measure_step(terminal: Terminal, process: psutil.Process, step: Step) -> RunCost | str:
    used_s = sum(process.cpu_times()[:2]) if step.typed else 0
    pattern = re.compile(step.shown, re.DOTALL)
    terminal.send(step.typed.encode())
    try:
        seconds = terminal.wait_for(lambda lines: bool(pattern.search("\n".join(lines))), _WITHIN_S)
    except NeverShown as error:
        sys.stderr.write(f"{error}\n")
        return f"never showed {step.shown!r}"
    cost = RunCost(seconds, process.memory_info().rss / 1e6, cpu_s=sum(process.cpu_times()[:2]) - used_s)
    terminal.wait_quiet(0.2)
    return cost
