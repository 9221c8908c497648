"""Kafka-compatible servers that lack some APIs: each gap is explained, and the rest is shown."""

import asyncio
import json
import subprocess
import sys
from typing import Any, Final

import pytest

from ktui.adapters.acls.queries import fetch_acls, fetch_quotas, fetch_users
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.requests.topic_partitions import describe_topic_partitions
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, Mode
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AdapterError, AuthorizationError, NotSupportedError
from ktui.adapters.live.diagnostics import ConnectionCheck, diagnose_cluster
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.polling.hidden_topics import HiddenTopics
from ktui.adapters.polling.mode_and_log_dirs import LogDirsPoller
from ktui.tui.cli.exits import ExitCode, exit_code_for
from ktui.tui.cli.status.json import status_document
from ktui.tui.cli.status.text import status_lines
from tests.support.clusters.foreign import BROKERS, CLUSTER_ID, MISSING, OPTIONAL, TOPIC, Foreign, refusing
from tests.support.patience import PROCESS_PATIENCE_S
from tests.support.programs.commands import run_command
from tests.support.programs.terminal import Terminal, ktui
from tests.tui.cli.status.exit_codes import status_exit_code

UNSUPPORTED_VERSION: Final = 35
CLUSTER_AUTHORIZATION_FAILED: Final = 31
INVALID_REQUEST: Final = 42
WAYS: Final = {
    "missing": MISSING,
    "unsupported": UNSUPPORTED_VERSION,
    "not-permitted": CLUSTER_AUTHORIZATION_FAILED,
    "invalid": INVALID_REQUEST,
}
each_way = pytest.mark.parametrize("how", list(WAYS.values()), ids=list(WAYS))


def target(server: Foreign) -> ConnectionConfig:
    return ConnectionConfig(bootstrap_servers=(server.address,), timeout_s=600)


def reason_prefix(how: int | None, request: str, right: str = "Describe on Cluster") -> str:
    """Return the expected start of the reason."""
    if how == CLUSTER_AUTHORIZATION_FAILED:
        return f"needs {right}"
    return f"the server does not support {request}"


async def read_snapshot(server: Foreign) -> ClusterSnapshot:
    # The target's timeout is far longer, so a request that waits for it fails the test.
    async with (
        asyncio.timeout(PROCESS_PATIENCE_S),
        open_cluster(target(server), with_log_dirs=True) as cluster,
    ):
        return await cluster.snapshot()


@pytest.mark.slow
@each_way
async def test_status_gives_a_reason_for_each_unavailable_api(how: int | None) -> None:
    with refusing(how) as server:
        snapshot = await read_snapshot(server)
    assert snapshot.cluster_id == CLUSTER_ID
    assert [topic.name for topic in snapshot.topics] == [TOPIC]
    assert [broker.state for broker in snapshot.brokers] == [BrokerState.UP] * len(BROKERS)
    document = status_document(snapshot, limit=None)
    reasons = {(fault["what"], fault["where"]): fault["reason"] for fault in document["faults"]}
    kind = "the brokers do not report whether the cluster uses KRaft or ZooKeeper"
    controller = kind if how is MISSING else reason_prefix(how, "DescribeQuorum")
    assert reasons.pop(("controller", "cluster")).startswith(controller)
    assert reasons.pop(("reassignments", "cluster")).startswith(
        reason_prefix(how, "ListPartitionReassignments")
    )
    assert sorted(where for what, where in reasons if what == "log dirs") == [f"broker {b}" for b in BROKERS]
    assert all(reason.startswith(reason_prefix(how, "DescribeLogDirs")) for reason in reasons.values())
    assert snapshot.mode is (Mode.UNKNOWN if how is MISSING else Mode.KRAFT)
    assert document["controller"] is None
    assert any("Controller  unknown: " + controller in line for line in status_lines(snapshot, limit=None))
    assert not snapshot.has_no_controller
    assert status_exit_code(snapshot) is ExitCode.DONE


@each_way
async def test_rejected_admin_request_reports_which_api_or_permission_is_missing(
    how: int | None,
) -> None:
    with refusing(how) as server:
        async with open_cluster(target(server)) as cluster:
            requests = {
                "DescribeAcls": fetch_acls(cluster.pool),
                "DescribeUserScramCredentials": fetch_users(cluster.pool),
                "DescribeClientQuotas": fetch_quotas(cluster.pool),
            }
            for request, response in requests.items():
                with pytest.raises(AdapterError) as caught:
                    await response
                right = "DescribeConfigs on Cluster" if "Quotas" in request else "Describe on Cluster"
                assert str(caught.value).startswith(reason_prefix(how, request, right))
                kind = AuthorizationError if how == CLUSTER_AUTHORIZATION_FAILED else NotSupportedError
                assert isinstance(caught.value, kind)
                assert exit_code_for(caught.value) == ExitCode.REFUSED


async def test_describing_partitions_raises_not_supported_error_if_the_server_lacks_the_api() -> None:
    with refusing(UNSUPPORTED_VERSION) as server:
        async with open_cluster(target(server)) as cluster:
            link = cluster.pool.bootstrap_link(Lane.READ, timeout_s=10)
            with pytest.raises(NotSupportedError, match="does not support DescribeTopicPartitions"):
                await describe_topic_partitions(link, TOPIC)


@pytest.mark.slow
@each_way
async def test_doctor_reaches_every_broker_when_all_share_one_address(how: int | None) -> None:
    with refusing(how) as server:
        found = [finding async for finding in diagnose_cluster(target(server))]
        assert [each.what for each in found if isinstance(each, ConnectionCheck)] == [
            "bootstrap",
            *(f"broker {broker}" for broker in BROKERS),
        ]
        assert {each.address for each in found if isinstance(each, ConnectionCheck)} == {server.address}
    assert all(finding.is_ok for finding in found)


@pytest.mark.slow
async def test_lack_of_permission_to_describe_log_dirs_does_not_affect_unrelated_data() -> None:
    """Hidden topics can be detected only from the log directories. Nothing else depends on them."""
    with refusing(CLUSTER_AUTHORIZATION_FAILED, [ApiKey.DESCRIBE_LOG_DIRS]) as server:
        snapshot = await read_snapshot(server)
    assert {fault.what for fault in snapshot.faults} == {"log dirs", "hidden topics"}


@pytest.mark.slow
async def test_check_for_topics_hidden_by_acls_is_inconclusive_if_describe_log_dirs_is_denied(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    original_poll = LogDirsPoller.poll
    counted = asyncio.Event()
    original_check = HiddenTopics.check

    async def check_first(self, *args):
        await original_check(self, *args)
        counted.set()

    async def poll_later(self):
        await counted.wait()
        await original_poll(self)

    monkeypatch.setattr(HiddenTopics, "check", check_first)
    monkeypatch.setattr(LogDirsPoller, "poll", poll_later)
    with refusing(CLUSTER_AUTHORIZATION_FAILED, [ApiKey.DESCRIBE_LOG_DIRS]) as server:
        snapshot = await read_snapshot(server)
    assert {fault.what for fault in snapshot.faults} == {"log dirs", "hidden topics"}


@pytest.mark.slow
async def test_all_topics_and_brokers_are_read_even_if_the_server_throttles_requests() -> None:
    with Foreign(dict.fromkeys(OPTIONAL, MISSING), throttle_ms=100) as server:
        snapshot = await read_snapshot(server)
        assert [topic.name for topic in snapshot.topics] == [TOPIC]
        assert len(snapshot.brokers) == len(BROKERS)


def shell(address: Address, *words: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "ktui", *words, "-b", str(address)]
    return run_command(command)


@pytest.mark.slow
def test_unsupported_api_is_a_one_line_error_with_exit_code_1() -> None:
    with refusing(INVALID_REQUEST) as server:
        result = shell(server.address, "acl", "list")
        status = shell(server.address, "status", "--json")
    assert (result.returncode, result.stdout) == (1, "")
    assert result.stderr.startswith("ktui: the server does not support DescribeAcls (INVALID_REQUEST)")
    assert len(result.stderr.splitlines()) == 1
    document: dict[str, Any] = json.loads(status.stdout)
    assert (status.returncode, status.stderr, document["counts"]["partitions"]) == (0, "", 2)


@pytest.mark.extended
def test_each_console_screen_that_needs_an_unsupported_api_names_that_api() -> None:
    messages = {
        "9": "The quorum state is unknown: the server does not support DescribeQuorum",
        ":acls": "ACLs could not be read: the server does not support DescribeAcls",
        ":users": "SCRAM users could not be read: the server does not support DescribeUserScramCredentials",
        ":quotas": "Quotas could not be read: the server does not support DescribeClientQuotas",
        ":reassignments": "Cannot list reassignments: the server does not support ListPartitionReassignments",
    }
    with (
        refusing(UNSUPPORTED_VERSION) as server,
        Terminal(ktui("-b", str(server.address)), columns=120, rows=34) as terminal,
    ):
        terminal.wait_for("3/3 brokers", 60)
        terminal.wait_for("OK so far (unknown: controller)", 30)
        for where, message in messages.items():
            if where.startswith(":"):
                terminal.press(":")
                terminal.type(where[1:])
                terminal.press("enter")
            else:
                terminal.press(where)
            terminal.wait_for(lambda lines, one=message: one in " ".join(" ".join(lines).split()), 30)
        assert not terminal.shows("NO CONTROLLER")
