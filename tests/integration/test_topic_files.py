"""`topic export`, `topic diff --source-file` and `topic list --by-prefix`, on topics that librdkafka has created."""

import json
import os
import shlex
import subprocess
import sys
from pathlib import Path
from uuid import uuid4

import pytest
import yaml

from ktui.adapters.sandbox.cluster import Sandbox
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.commands import run_command

pytestmark = [pytest.mark.integration, pytest.mark.both_kinds, pytest.mark.extended]


def test_export_equals_its_cluster_and_the_printed_commands_correct_drift(
    cluster: Sandbox, tmp_path: Path
) -> None:
    def ktui(*words: str) -> subprocess.CompletedProcess[str]:
        return run_command(
            [sys.executable, "-m", *words], env={**os.environ, "XDG_STATE_HOME": str(tmp_path)}
        )

    def topic(*words: str) -> subprocess.CompletedProcess[str]:
        return ktui("ktui", "topic", *words, "-b", cluster.bootstrap_servers)

    client = Librdkafka(cluster.bootstrap_servers)
    team = f"team{uuid4().hex[:8]}."
    settings = {"retention.ms": "3600000", "leader.replication.throttled.replicas": "*"}
    client.create(f"{team}Orders", 2, settings=settings)
    client.create(f"{team}plain", 3)
    (totals,) = json.loads(topic("list", f"{team}*", "--by-prefix", "--json").stdout)["prefixes"]
    assert (totals["prefix"], totals["topics"], totals["partitions"]) == (team, 2, 5)

    (file := tmp_path / "team.yaml").write_text(topic("export", f"{team}*").stdout)
    orders, plain = yaml.safe_load_all(file.read_text())
    factor = len(client.metadata().partitions[f"{team}Orders", 0].replicas)
    expected = {
        "topicName": f"{team}Orders",
        "partitions": 2,
        "replicas": factor,
        "config": {"retention.ms": "3600000"},
    }
    assert (orders["spec"], plain["spec"].get("config")) == (expected, None)
    compare = ("diff", "--source-file", str(file))
    assert topic(*compare).stdout == "No differences in 2 topics.\n"

    orders["spec"] |= {"partitions": 4, "config": {"max.message.bytes": 2_000_000}}
    plain["metadata"]["name"] = f"{team}new"
    file.write_text(yaml.safe_dump_all([orders, plain]))
    drift = topic(*compare, "--json")
    commands = dict.fromkeys(each["command"] for each in json.loads(drift.stdout)["differences"])
    assert (drift.returncode, len(commands)) == (1, 3)
    for command in commands:
        assert ktui(*shlex.split(command)).returncode == 0, command
    wait_until(lambda: topic(*compare).returncode == 0, SERVER_PATIENCE_S, "the drift is gone")
    assert {(f"{team}Orders", 3), (f"{team}new", 2)} <= client.metadata().partitions.keys()
