"""Following the commands of `ktui topic diff --source-file` literally, between seeded pairs of states."""

from collections.abc import Mapping
from math import inf
from pathlib import Path
from random import Random

import pytest

from ktui.adapters.topics.diff.side import Side
from ktui.adapters.topics.files.model import DeclaredTopic
from ktui.adapters.topics.files.writing import format_topics
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.sweeps import sweep
from tests.tui.builders import kraft
from tests.tui.cli.changes.simulated_shell import shell_for

DIFF = "topic diff --source-file topics.yaml --target dev"
DAY_MS = 86_400_000
MIN_ISR = "min.insync.replicas"
CHOICES = {
    "cleanup.policy": ("compact", "delete", "compact,delete"),
    "retention.ms": ("-1", str(DAY_MS), str(90 * DAY_MS)),
    "retention.bytes": ("-1", str(1 << 30)),
}


def random_configs(chance: Random, replicas: int) -> dict[str, str]:
    choices = {**CHOICES, MIN_ISR: tuple(map(str, range(1, replicas + 1)))}
    return {key: chance.choice(values) for key, values in choices.items() if chance.random() < 0.7}


def kept(configs: Mapping[str, str]) -> tuple[float, ...]:
    """Return the age and size up to which Kafka keeps records, and whether it keeps a key's older ones."""
    policy = configs.get("cleanup.policy", "delete")
    limits = int(configs.get("retention.ms", 7 * DAY_MS)), int(configs.get("retention.bytes", -1))
    return (
        *(limit if "delete" in policy and limit >= 0 else inf for limit in limits),
        "compact" not in policy,
    )


@pytest.fixture
def kafka(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> SimulatedCluster:
    cluster = SimulatedCluster()

    async def open_side(stack, name, target, **_) -> Side:
        return Side(name, cluster.pool, kraft([cluster.topic("orders")]), target.timeout_s)

    monkeypatch.setattr("ktui.tui.cli.two_clusters.open_side", open_side)
    monkeypatch.chdir(tmp_path)
    return cluster


@pytest.mark.slow
@pytest.mark.parametrize("seed", sweep(range(200), one_in=5))
def test_printed_commands_reach_the_target_and_lose_nothing_that_both_states_keep(
    kafka, tmp_path, monkeypatch, capsys, seed
) -> None:
    run = shell_for(kafka, tmp_path, monkeypatch, capsys)
    chance = Random(seed)
    counts = [chance.randint(1, 3) for _ in range(2)]
    kafka.put("orders", [range(1, count + 1) for count in counts])
    kafka.configs["orders"] = random_configs(chance, min(counts))
    replicas = chance.randint(1, 3)
    wanted = DeclaredTopic("orders", chance.randint(2, 3), replicas, random_configs(chance, replicas))
    kept_by_both = tuple(map(min, kept(kafka.configs["orders"]), kept(wanted.configs), strict=True))
    Path("topics.yaml").write_text(format_topics([wanted], None))

    for command in [line.strip() for line in run(DIFF).out.splitlines() if line.startswith("  ktui ")]:
        ended = run(command)
        assert ended.code == 0 or (ended.printed_command and run(ended.printed_command).code == 0), ended
        configs = kafka.configs["orders"]
        assert all(now >= least for now, least in zip(kept(configs), kept_by_both, strict=True)), command
        assert all(len(log.replicas) >= int(configs.get(MIN_ISR, 1)) for log in kafka.topics["orders"]), (
            command
        )

    assert [len(log.replicas) for log in kafka.topics["orders"]] == [replicas] * (wanted.partitions or 0)
    assert kept(kafka.configs["orders"]) == kept(wanted.configs)
    assert run(DIFF).out == "No differences in 1 topic.\n"
