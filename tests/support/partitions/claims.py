"""Reduces ktui's outputs to the claims that the invariants judge."""

import re
from dataclasses import dataclass
from typing import Final

from tests.support.partitions.probes import Partition
from tests.support.programs.fork_server import Command
from tests.support.programs.watch_process import samples

_COUNTED: Final = ("red", "amber")


@dataclass(frozen=True)
class HealthClaim:
    """What `status` or `watch` says about the cluster."""

    causes: frozenset[str] = frozenset()
    """The keys of the warnings and critical problems that no other problem explains."""
    passes: bool = True
    """Whether the exit code is 0, or `ktui_up` is 1."""
    offline: frozenset[Partition] = frozenset()
    offline_count: float | None = 0
    is_frozen: bool = False

    @property
    def is_healthy(self) -> bool:
        return self.passes and not self.causes

    @property
    def is_unknown(self) -> bool:
        has_no_verdict = not self.passes and not self.causes
        return has_no_verdict or self.offline_count is None or "cluster-unreachable" in self.causes


def status_claim(command: Command) -> HealthClaim:
    if "wrong" not in (document := command.document):
        return HealthClaim(passes=False, offline_count=None)
    counted = {
        each["key"]: each["explained_by"] for each in document["wrong"] if each["severity"] in _COUNTED
    }
    return HealthClaim(
        causes=frozenset(key for key, cause in counted.items() if cause not in counted),
        passes=command.code == 0,
        offline=frozenset(
            (row["topic"], row["partition"]) for row in document["problems"] if row["class"] == "offline"
        ),
        offline_count=document["counts"]["offline"],
        is_frozen=bool(document["metadata_frozen"]),
    )


def watch_claim(page: str) -> HealthClaim:
    found = samples(page)

    def labels_of(metric: str) -> list[dict[str, str]]:
        raised = (series for series, value in found.items() if value and series.startswith(metric + "{"))
        return [dict(re.findall(r'(\w+)="([^"]*)"', series)) for series in raised]

    causes = frozenset(each["key"] for each in labels_of("ktui_problem") if each["severity"] in _COUNTED)
    return HealthClaim(
        causes=causes,
        passes=found.get("ktui_up") == 1,
        offline=frozenset(
            (each["topic"], int(each["partition"])) for each in labels_of("ktui_partition_offline")
        ),
        offline_count=found.get('ktui_partitions{state="offline"}'),
    )


def described_leaders(command: Command) -> dict[Partition, int | None]:
    return {
        (topic["name"], row["partition"]): None if row["state"] == "offline" else row["leader"]
        for topic in command.document.get("topics", ())
        for row in topic["partitions"]
    }


def stop_answers(command: Command) -> dict[str, str]:
    """Return `yes`, `no` or `unknown` for each node."""
    return {f"{node['role']}-{node['id']}": node["answer"] for node in command.document.get("nodes", ())}


def is_tail_complete(command: Command) -> bool:
    """Return whether `tail --json` says that it is complete, or exits 0 without saying otherwise."""
    stated = re.search(r'"complete": ?(true|false)', command.stderr)
    return stated[1] == "true" if stated else command.code == 0
