"""The safeguards of `ktui partition elect --unclean`, from the arguments to the request."""

import asyncio
import json
import sys
from collections.abc import AsyncIterator, Callable, Coroutine
from contextlib import asynccontextmanager
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.acls.model import ResourceKind
from ktui.adapters.changes.change import CLUSTER_RESOURCE
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.common.errors import AdapterError
from ktui.tui.cli.exits import exit_code_for, print_error
from ktui.tui.cli.partitions import unclean
from tests.adapters.changes.scenarios import with_offline_orders
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.cli.changes.change_runner import executor_for, run

ELECT = "partition elect --unclean orders"


@pytest.fixture
def kafka(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> SimulatedCluster:
    """Run the command in this process, against a cluster in which orders-0 is offline."""
    kafka = SimulatedCluster()
    with_offline_orders(kafka)

    @asynccontextmanager
    async def open_cluster(target: ConnectionConfig, **_: bool) -> AsyncIterator[Any]:
        yield SimpleNamespace(
            operator=executor_for(kafka, target, tmp_path), wait_until_reachable=AsyncMock()
        )

    def run_command(work: Callable[[], Coroutine[Any, Any, int]]) -> None:
        try:
            sys.exit(asyncio.run(work()))
        except AdapterError as error:
            print_error(str(error))
            sys.exit(exit_code_for(error))

    monkeypatch.setattr(unclean, "open_cluster", open_cluster)
    monkeypatch.setattr(unclean, "run_command", run_command)
    return kafka


@pytest.mark.parametrize(
    ("options", "code"),
    [
        ("", 0),
        ("--dry-run", 0),
        ("--execute", 3),
        ("--execute --confirm orders-0", 3),
        ("--execute --confirm orders --read-only", 3),
    ],
)
def test_unclean_election_is_not_sent_without_execute_and_a_confirmed_topic_name(
    kafka: SimulatedCluster, options: str, code: int
) -> None:
    assert run(f"{ELECT} {options}") == code
    assert kafka.changes == []


def test_unclean_election_reports_a_missing_permission_before_sending_anything(
    kafka: SimulatedCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    kafka.granted[ResourceKind.CLUSTER, CLUSTER_RESOURCE] = frozenset({AclOperation.DESCRIBE})
    assert run(f"{ELECT} --execute --confirm orders") == 1
    assert "Requires Alter on Cluster" in capsys.readouterr().err
    assert kafka.changes == []


@pytest.mark.slow
def test_unclean_election_reports_an_unknown_number_of_lost_records_as_json_null(
    kafka: SimulatedCluster, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(f"{ELECT} --execute --confirm orders --json") == 0
    printed = json.loads(capsys.readouterr().out)
    assert printed["partitions"][0]["records_lost"] is None
    intent, result = (tmp_path / "audit.jsonl").read_text().splitlines()
    assert json.loads(intent)["parameters"] == printed
    assert "Broker 2 now leads orders-0. The loss is unknown." in result
