"""Internal topics that need more replicas than there are brokers."""

import json
from collections.abc import Iterator

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.cluster.model import Mode
from ktui.adapters.polling.internal_topics import InternalTopicsPoller
from ktui.tui.cli.doctor.command import _run_doctor
from ktui.tui.cli.groups.listing import list_groups
from ktui.tui.cli.groups.why import diagnose_group
from ktui.tui.cli.status.command import _run_status
from tests.adapters.polling.poll_states import state
from tests.support.clusters.foreign import MISSING, Foreign, refusing
from tests.support.patience import PATIENCE_S
from tests.tui.builders import small, without_broker_2

OFFSETS = "__consumer_offsets"
TRANSACTIONS = "__transaction_state"
CAUSE = "offsets.topic.replication.factor is 4, but the cluster has 3 brokers"


@pytest.fixture
def server() -> Iterator[Foreign]:
    with refusing(MISSING) as server:
        server.configs |= {
            "offsets.topic.replication.factor": "4",
            "transaction.state.log.replication.factor": "4",
        }
        server.topic_errors |= dict.fromkeys((OFFSETS, TRANSACTIONS), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
        yield server


def target_of(server: Foreign) -> ConnectionConfig:
    return ConnectionConfig(bootstrap_servers=(server.address,), timeout_s=PATIENCE_S)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("factor", "error", "is_problem"),
    [
        ("4", ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, True),
        pytest.param("4", ErrorCode.INVALID_REPLICATION_FACTOR, True, id="old broker"),
        pytest.param("4", ErrorCode.TOPIC_AUTHORIZATION_FAILED, False, id="hidden by ACLs"),
        pytest.param("3", ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, False, id="enough brokers"),
    ],
)
async def test_status_is_critical_if_there_are_too_few_brokers_to_create_the_offsets_topic(
    server: Foreign, capsys: pytest.CaptureFixture[str], factor: str, error: int, is_problem: bool
) -> None:
    server.configs["offsets.topic.replication.factor"] = factor
    server.topic_errors[OFFSETS] = error
    code = await _run_status(target_of(server), as_json=True, limit=None, watch_s=None, is_strict=True)
    severities = {each["key"]: each["severity"] for each in json.loads(capsys.readouterr().out)["wrong"]}
    assert severities.get(f"internal-topic-missing:{OFFSETS}") == ("red" if is_problem else None)
    assert severities[f"internal-topic-missing:{TRANSACTIONS}"] == "note"
    assert code == int(is_problem)


@pytest.mark.slow
async def test_commands_report_the_setting_that_prevents_creating_an_internal_topic(
    server: Foreign, capsys: pytest.CaptureFixture[str]
) -> None:
    target = target_of(server)
    await _run_status(target, as_json=False, limit=None, watch_s=None)
    assert CAUSE in capsys.readouterr().out
    assert await list_groups(target, with_lag=False, as_json=False) == 0
    assert CAUSE in capsys.readouterr().err
    assert await diagnose_group(target, "app", most_s=1, as_json=False) == 1
    assert CAUSE in capsys.readouterr().err
    assert await _run_doctor(target, None, retry_zookeeper=False) == 1
    printed = capsys.readouterr().out
    assert f"{CAUSE}, so consumer groups do not work. Start any broker that is down." in printed


async def test_down_brokers_are_counted_when_checking_whether_internal_topics_can_be_created(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    counts: list[int] = []

    async def uncreatable(link: object, broker: int, broker_count: int, topics: object) -> dict[str, str]:
        counts.append(broker_count)
        return {}

    monkeypatch.setattr("ktui.adapters.polling.internal_topics.uncreatable_topics", uncreatable)
    two_up, _ = state(Mode.ZOOKEEPER, (1, 3))
    poller = InternalTopicsPoller(two_up, lambda: without_broker_2(small()))
    await poller.check()
    await poller.check()
    assert counts == [3], "the result is kept while nothing changes"
