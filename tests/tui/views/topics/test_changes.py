"""The form that creates a topic and the dialog that deletes one, on a simulated cluster."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from ktui.adapters.changes.admin import ClusterInfo
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.topic_spec import CreateTopic, DeleteTopic
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.config_values import ConfigSource
from ktui.adapters.cluster.model import BrokerState, ReadFailure
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.polling.topic_details import TopicDetails
from ktui.tui.views.topics import changes as topic_dialogs
from ktui.widgets.forms.inputs import LinesInput
from tests.adapters.changes.scenarios import fail_topic_metadata, topic_changes, validated_creations
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.builders import sizes, small, topic
from tests.tui.harness import Console, console
from tests.tui.scripted_feed import SilentPool
from tests.tui.views.read_stubs import stub_topic_details
from tests.tui.views.topics.page.summary_values import value

pytestmark = pytest.mark.slow

SNAPSHOT = small()


@pytest.fixture
def kafka() -> SimulatedCluster:
    kafka = SimulatedCluster()
    for one in SNAPSHOT.topics:
        rows = ((1, 2, 3),) * one.partition_count
        kafka.put(one.name, rows, is_internal=one.is_internal)
    kafka.topics["payments"][0].size = 4096
    kafka.properties["min.insync.replicas"] = "2"
    return kafka


@pytest.fixture
def cluster(kafka: SimulatedCluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Any:
    async def fetch(pool: Any, args: Any, *, timeout_s: float) -> TopicDetails:
        configs = (
            value("retention.ms", "129600000", ConfigSource.TOPIC),
            value("max.message.bytes", "900", ConfigSource.TOPIC),
        )
        return TopicDetails(configs=configs)

    stub_topic_details(monkeypatch, fetch)
    paths = ChangePaths(tmp_path / "audit.jsonl", tmp_path / "deleted")
    return SimpleNamespace(
        operator=ChangeExecutor(kafka.admin, ConnectionConfig(), paths=paths, patience=WaitPolicy(0.1, 0.01)),
        pool=SilentPool(),
    )


@asynccontextmanager
async def topics(cluster: Any, **settings: Any) -> AsyncIterator[Console]:
    async with console(SNAPSHOT, cluster=cluster, connection_words=("-b", "h:9092"), **settings) as ui:
        await ui.press("3")
        yield ui


async def opened(ui: Console, *keys: str) -> None:
    await ui.press(*keys)
    await ui.until(lambda: "╭" in ui.text)


async def test_create_topic_form_shows_the_broker_defaults(cluster: Any, kafka: SimulatedCluster) -> None:
    async with topics(cluster) as ui:
        await opened(ui, "n")
        assert "Create a topic" in ui.text
        assert ui.text.count("broker default") >= 4
        assert "7d (default)" in ui.text
        await ui.press("escape")
        assert "╭" not in ui.text
        assert kafka.changes == []
        assert validated_creations(kafka) == []


@pytest.mark.extended
async def test_create_topic_form_offers_rf_3_on_three_brokers_although_the_default_is_1(
    cluster: Any, kafka: SimulatedCluster
) -> None:
    kafka.properties |= {"default.replication.factor": "1", "min.insync.replicas": "1"}
    async with topics(cluster) as ui:
        await opened(ui, "n")
        assert "safer than the broker default of 1" in ui.text
        await ui.type("fresh")
        await ui.press("ctrl+s")
        await ui.until(lambda: bool(kafka.changes))
        assert topic_changes(kafka) == [CreateTopic("fresh", 1, 3, {"min.insync.replicas": "2"})]


@pytest.mark.extended
async def test_create_topic_form_offers_rf_2_and_says_why_if_only_two_brokers_are_registered(
    cluster: Any, kafka: SimulatedCluster
) -> None:
    kafka.properties |= {"default.replication.factor": "1", "min.insync.replicas": "1"}
    *up, away = SNAPSHOT.brokers
    snapshot = replace(
        SNAPSHOT, brokers=(*up, replace(away, state=BrokerState.MISSING, is_unregistered=True))
    )
    async with console(snapshot, cluster=cluster) as ui:
        await opened(ui, "3", "n")
        await ui.until(lambda: ui.text.count("only 2 of 3 brokers are up") == 2)
        await ui.type("fresh")
        await ui.press("ctrl+s")
        await ui.until(lambda: bool(kafka.changes))
        assert topic_changes(kafka) == [CreateTopic("fresh", 1, 2, {})]


async def test_submitting_the_form_creates_the_topic_and_opens_its_page(
    cluster: Any, kafka: SimulatedCluster
) -> None:
    async with topics(cluster) as ui:
        kafka.on_change = lambda: ui.feed.publish(_with("fresh"))
        await opened(ui, "n")
        await ui.type("fresh")
        assert "ktui topic create fresh --partitions 1 --replication-factor 3 -b h:9092" in ui.text
        await ui.press("ctrl+s")
        await ui.until(lambda: ui.lines[2].startswith("fresh  ID "))
        wanted = CreateTopic("fresh", 1, 3, {})
        assert validated_creations(kafka) == []
        assert topic_changes(kafka) == [wanted]
        assert ui.feed.refreshes == 1
        await ui.until(lambda: "Created fresh" in ui.text)


@pytest.mark.extended
async def test_new_topic_is_not_opened_after_the_user_has_navigated_away(
    cluster: Any, kafka: SimulatedCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(topic_dialogs, "PREFETCH_TIMEOUT_S", 60.0)
    async with topics(cluster) as ui:
        await opened(ui, "n")
        await ui.type("fresh")
        await ui.press("ctrl+s")
        await ui.until(lambda: "Created fresh" in ui.text)
        await ui.press("4")
        assert ui.lines[2].startswith("Partitions")
        await ui.publish(_with("fresh"))
        await ui.until(lambda: all(worker.is_finished for worker in ui.app.workers))
        assert ui.lines[2].startswith("Partitions")


def _with(name: str) -> Any:
    from dataclasses import replace

    return replace(SNAPSHOT, topics=SNAPSHOT.topics.updated([topic(name, 1)]))


async def test_create_topic_form_rejects_an_existing_name_without_sending_a_request(
    cluster: Any, kafka: SimulatedCluster
) -> None:
    async with topics(cluster) as ui:
        await opened(ui, "n")
        await ui.type("orders")
        await ui.press("tab")
        assert "! A topic with this name already exists." in ui.text
        await ui.press("ctrl+s")
        assert "A topic with this name already exists." in ui.text
        assert kafka.changes == []


async def test_rejected_topic_creation_shows_the_controllers_message(
    cluster: Any, kafka: SimulatedCluster
) -> None:
    kafka.reject(ApiKey.CREATE_TOPICS, 44, "No topic without an owner.")
    async with topics(cluster) as ui:
        await opened(ui, "n")
        await ui.type("fresh")
        await ui.press("ctrl+s")
        await ui.until(lambda: "the request violates a cluster policy: No topic" in ui.text)
        assert "> fresh" in ui.text
        assert "fresh" not in kafka.topics


@pytest.mark.extended
async def test_create_topic_form_says_nothing_was_created_if_the_preliminary_check_times_out(
    cluster: Any, kafka: SimulatedCluster
) -> None:
    async with topics(cluster) as ui:
        await opened(ui, "n")
        await ui.type("fresh")
        fail_topic_metadata(kafka, NoResponseError("one:9092: no response within 10 s"))
        await ui.press("ctrl+s")
        await ui.until(lambda: "Nothing was created: one:9092: no response within 10 s" in ui.text)
        assert kafka.changes == []


async def test_cloned_topic_has_the_same_partition_count_and_configs_as_the_original(
    cluster: Any, kafka: SimulatedCluster
) -> None:
    async with topics(cluster) as ui:
        await opened(ui, "G", "N")
        assert "Create a topic like payments" in ui.text
        assert "max.message.bytes=900" in ui.text
        await ui.type("fresh")
        await ui.press("ctrl+s")
        await ui.until(lambda: bool(kafka.changes))
        assert topic_changes(kafka) == [
            CreateTopic("fresh", 12, 3, {"max.message.bytes": "900", "retention.ms": "129600000"})
        ]


@pytest.mark.slow
async def test_form_creates_no_topic_until_a_doubtful_number_has_a_unit(
    cluster: Any, kafka: SimulatedCluster
) -> None:
    async with topics(cluster) as ui:
        await opened(ui, "G", "N")
        await ui.type("fresh")
        configs = ui.app.screen.query_one(LinesInput)
        configs.text = "segment.ms=7"
        await ui.press("ctrl+s")
        await ui.until(lambda: "To accept the risk" in ui.text)
        await ui.press("escape")
        await ui.until(lambda: "Create a topic like" in ui.text)
        assert not kafka.changes
        configs = ui.app.screen.query_one(LinesInput)
        assert configs.text == "segment.ms=7"
        configs.text = "segment.ms=7ms"
        await ui.press("ctrl+s")
        await ui.until(lambda: "fresh" in kafka.topics)


@pytest.mark.slow
async def test_topic_with_a_harm_is_created_once_its_name_is_typed(
    cluster: Any, kafka: SimulatedCluster
) -> None:
    async with topics(cluster) as ui:
        await opened(ui, "G", "N")
        await ui.type("fresh")
        ui.app.screen.query_one(LinesInput).text = "segment.ms=7"
        await ui.press("ctrl+s")
        await ui.until(lambda: "To accept the risk" in ui.text)
        assert "Risk: Each partition of fresh" in ui.text
        await ui.press("enter")
        assert not kafka.changes
        await ui.type("fresh")
        await ui.press("enter")
        await ui.until(lambda: "Created fresh" in ui.text)
        assert kafka.configs["fresh"]["segment.ms"] == "7"


@pytest.mark.slow
async def test_clone_keeps_a_small_value_of_its_source_without_a_confirmation(
    cluster: Any, kafka: SimulatedCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def fetch(pool: Any, args: Any, *, timeout_s: float) -> TopicDetails:
        return TopicDetails(configs=(value("segment.ms", "100", ConfigSource.TOPIC),))

    stub_topic_details(monkeypatch, fetch)
    async with topics(cluster) as ui:
        await opened(ui, "G", "N")
        await ui.type("fresh")
        await ui.press("ctrl+s")
        await ui.until(lambda: bool(kafka.changes))
        assert topic_changes(kafka) == [CreateTopic("fresh", 12, 3, {"segment.ms": "100"})]


async def test_cloning_a_topic_needs_consent_when_the_source_configs_cannot_be_read(
    cluster: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def fetch(pool: Any, args: Any, *, timeout_s: float) -> TopicDetails:
        fault = ReadFailure("configuration", "payments", "ZooKeeper is down", 0.0)
        return TopicDetails(configs=None, faults=(fault,))

    stub_topic_details(monkeypatch, fetch)
    async with topics(cluster) as ui:
        await opened(ui, "G", "N")
        assert "Could not read the configs of" in ui.text
        assert "ZooKeeper is down" in ui.text
        await ui.press("enter")
        assert "Create a topic like" not in ui.text
        await opened(ui, "N")
        await opened(ui, "right", "enter")
        assert "Could not read the source topic's configs, so none are copied." in ui.text


async def test_create_topic_form_can_copy_the_equivalent_cli_command(cluster: Any) -> None:
    async with topics(cluster) as ui:
        await opened(ui, "n")
        await ui.type("fresh")
        await ui.press("ctrl+y")
        assert ui.app.clipboard == "ktui topic create fresh --partitions 1 --replication-factor 3 -b h:9092"


@pytest.mark.extended
async def test_very_long_topic_name_does_not_push_form_fields_off_the_screen(cluster: Any) -> None:
    async with topics(cluster) as ui:
        await opened(ui, "n")
        await ui.type("x" * 5_000)
        assert "is 5000 characters long" in ui.text
        assert "Retention" in ui.text


@pytest.mark.extended
async def test_create_topic_form_opens_even_if_the_broker_defaults_cannot_be_read(
    kafka: SimulatedCluster,
) -> None:
    async with topics(None) as ui:
        await opened(ui, "n")
        assert "default (unknown)" in ui.text
        await ui.type("fresh")
        await ui.press("ctrl+s")
        await ui.until(lambda: "there is no cluster behind this feed" in ui.text)


async def test_create_topic_form_does_not_open_without_a_connection(cluster: Any) -> None:
    async with console(cluster=cluster) as ui:
        await ui.press("n")
        await ui.until(lambda: "Not connected to the cluster yet." in ui.text)
        assert "╭" not in ui.text


async def test_topic_is_deleted_only_after_its_name_is_typed(cluster: Any, kafka: SimulatedCluster) -> None:
    async with topics(cluster, environment="production") as ui:
        await opened(ui, "G", "ctrl+d")
        await ui.until(lambda: "records will be lost" in ui.text)
        assert "payments   in  local (production)" in ui.text
        assert "12 partitions, RF 3, size 4.0 KiB" in ui.text
        await ui.type("payment")
        await ui.press("enter")
        assert "Nothing was changed. Type the full name to confirm." in ui.text
        assert kafka.changes == []
        await ui.type("s")
        await ui.press("enter")
        await ui.until(lambda: "Deleted payments." in ui.text)
        assert topic_changes(kafka) == [DeleteTopic("payments", kafka.topic_ids["payments"])]
        await ui.press("escape")
        assert ui.feed.refreshes == 1


async def test_delete_dialog_marks_a_size_that_a_leader_has_failed_to_update(cluster: Any) -> None:
    stuck = ReadFailure("log dirs", "broker 1", "not responding", 0.0)
    async with topics(cluster) as ui:
        await ui.publish(replace(SNAPSHOT, faults=(stuck,), sizes=sizes({"payments": 654_336})))
        await opened(ui, "G", "ctrl+d")
        await ui.until(lambda: "size 639 KiB (stale)" in ui.text)


async def test_pressing_ctrl_d_repeatedly_does_not_confirm_a_topic_deletion(
    cluster: Any, kafka: SimulatedCluster
) -> None:
    async with topics(cluster) as ui:
        await opened(ui, "G", "ctrl+d")
        await ui.press("ctrl+d", "ctrl+d", "enter", "escape")
        assert kafka.changes == []
        assert ui.lines[2].startswith("Topics")


async def test_deleting_the_open_topic_returns_to_the_topic_list(
    cluster: Any, kafka: SimulatedCluster
) -> None:
    async with topics(cluster) as ui:
        await ui.press("G", "enter")
        await opened(ui, "ctrl+d")
        await ui.type("payments")
        await ui.press("enter")
        await ui.until(lambda: "Deleted payments." in ui.text)
        await ui.until(lambda: ui.lines[2].startswith("Topics"))


async def test_delete_dialog_refuses_to_delete_the_consumer_offsets_topic(
    cluster: Any, kafka: SimulatedCluster
) -> None:
    async with topics(cluster) as ui:
        await opened(ui, "i", "G", "ctrl+d")
        await ui.until(lambda: "cannot be deleted" in ui.text and "Delete (refused)" in ui.text)
        assert "Type the topic name" not in ui.text
        await ui.type("__consumer_offsets")
        await ui.press("enter")
        await ui.until(lambda: "╭" not in ui.text)
        assert kafka.changes == []


def block_planning(kafka: SimulatedCluster) -> asyncio.Event:
    """Return an event that planning waits for."""
    may_respond = asyncio.Event()
    real = kafka.admin.identity

    async def identity() -> ClusterInfo:
        await may_respond.wait()
        return await real()

    kafka.admin.identity = identity  # type: ignore[method-assign]
    return may_respond


async def test_deleting_an_internal_topic_is_refused_even_if_confirmed_before_the_plan_loads(
    cluster: Any, kafka: SimulatedCluster
) -> None:
    may_respond = block_planning(kafka)
    async with topics(cluster) as ui:
        await opened(ui, "i", "G", "ctrl+d")
        await ui.type("__consumer_offsets")
        await ui.press("enter")
        may_respond.set()
        await ui.until(lambda: "cannot be deleted" in ui.text and "Delete (refused)" in ui.text)
        assert "press enter again" not in ui.text
        assert kafka.changes == []


async def test_topic_deletion_needs_a_second_enter_if_confirmed_before_the_plan_loads(
    cluster: Any, kafka: SimulatedCluster
) -> None:
    may_respond = block_planning(kafka)
    async with topics(cluster) as ui:
        await opened(ui, "G", "ctrl+d")
        await ui.type("payments")
        await ui.press("enter")
        assert "Nothing has changed yet. Review the plan, then press enter again." in ui.text
        may_respond.set()
        await ui.until(lambda: "records will be lost" in ui.text)
        assert kafka.changes == []
        await ui.press("enter")
        await ui.until(lambda: "Deleted payments." in ui.text)


@pytest.mark.extended
async def test_confirmed_topic_deletion_is_sent_even_if_the_dialog_is_closed_at_once(
    cluster: Any, kafka: SimulatedCluster
) -> None:
    kafka.takes_effect = False
    cluster.operator._wait_policy = WaitPolicy(1.0, 0.01)
    async with topics(cluster) as ui:
        await opened(ui, "G", "ctrl+d")
        await ui.until(lambda: "records will be lost" in ui.text)
        await ui.type("payments")
        await ui.press("enter", "escape")
        await ui.until(lambda: "╭" not in ui.text)
        await ui.until(lambda: any("payments" in line and "▌" in line for line in ui.lines))
        assert len(kafka.changes) == 1


async def test_delete_command_shows_an_error_unless_it_is_given_an_existing_topic(cluster: Any) -> None:
    async with topics(cluster) as ui:
        await ui.press("colon")
        await ui.type("delete nothing")
        await ui.press("enter")
        await ui.until(lambda: "Topic nothing does not exist in this cluster." in ui.text)
        await ui.press("1", "colon")
        await ui.type("delete")
        await ui.press("enter")
        await ui.until(lambda: ":delete requires a topic name." in ui.text)


@pytest.mark.parametrize("is_deletion", [False, True])
async def test_escape_cancels_the_wait_for_a_mutation_quota(
    cluster: Any, kafka: SimulatedCluster, is_deletion: bool
) -> None:
    api = ApiKey.DELETE_TOPICS if is_deletion else ApiKey.CREATE_TOPICS
    kafka.reject(api, ErrorCode.THROTTLING_QUOTA_EXCEEDED, throttle_s=50)
    async with topics(cluster) as ui:
        await opened(ui, "ctrl+d" if is_deletion else "n")
        await ui.until(lambda: not is_deletion or "will be lost" in ui.text)
        await ui.type(ui.app.screen._typed_text if is_deletion else "fresh")
        await ui.press("enter" if is_deletion else "ctrl+s")
        await ui.until(lambda: "Waiting 50s" in ui.text)
        await ui.press("escape")
        await ui.until(lambda: " was not " in ui.text)
        assert (len(kafka.changes), "╭" in ui.text) == (1, not is_deletion)
