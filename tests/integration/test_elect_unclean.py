"""The forecast of an unclean election, checked against what real brokers then elect and lose."""

import json
import re
import secrets
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from confluent_kafka import Consumer, KafkaException, TopicPartition

from ktui.adapters.changes.operations.elect_unclean import ElectUnclean, forecast_documents
from ktui.adapters.changes.plan import ChangeOutcome, ChangePlan
from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.common.errors import GuardError
from ktui.adapters.live.connect import LiveCluster
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction
from tests.integration.real import Real
from tests.support.clients.independent import wait_until
from tests.support.live import Live, is_fully_loaded, target
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import Terminal, ktui

pytestmark = [pytest.mark.integration, pytest.mark.extended]


def unique(topic: str) -> str:
    """Return a new name for each attempt, because a failed one leaves its topics on the shared cluster."""
    return f"{topic}-{secrets.token_hex(2)}"


def wait_for_state(console: Live, topic: str, *, isr: set[int] | None = None, offline: bool = False) -> None:
    def matches(snapshot: Any) -> bool:
        found = snapshot.topics.get(topic)
        if found is None:
            return False
        row = partition_at(found.table, 0)
        return (row.leader == -1) == offline and isr in (None, set(row.isr))

    console.wait(matches, SERVER_PATIENCE_S)


def wait_until_sampled(console: Live, topic: str, end: int) -> None:
    def is_sampled() -> bool:
        seen = console.feed.cluster.poll.rates.last_end_offsets(topic)
        return seen is not None and seen.samples.get(0, (-1,))[0] == end

    wait_until(is_sampled, SERVER_PATIENCE_S, f"the console has seen offset {end}")


def plan_in_console(console: Live, topic: str, is_ready: Callable[[dict[str, Any]], bool]) -> ChangePlan:
    """Plan with the console's observations, repeating until the restarted brokers have loaded their replicas."""
    plans: list[ChangePlan] = []

    async def plan(cluster: LiveCluster) -> bool:
        change = ElectUnclean(topic, observed=cluster.poll.rates.last_end_offsets(topic))
        plans.append(await cluster.operator.plan(change))
        return is_ready(forecast_of(plans[-1]))

    def attempt() -> bool:
        future = console.feed.submit(plan)
        return future.exception(SERVER_PATIENCE_S) is None and future.result()

    wait_until(attempt, SERVER_PATIENCE_S, "the replicas can be read")
    return plans[-1]


def forecast_of(plan: ChangePlan) -> dict[str, Any]:
    assert isinstance(plan.change, ElectUnclean)
    return forecast_documents(plan.change)[0]


def end_offsets(forecast: dict[str, Any]) -> dict[int, int | None]:
    return {one["broker"]: one["end_offset"] for one in forecast["candidates"]}


def apply_in_console(console: Live, plan: ChangePlan) -> ChangeOutcome:
    applying = console.feed.submit(lambda cluster: cluster.operator.apply(plan, typed=plan.name))
    return applying.result(SERVER_PATIENCE_S)


def commit(real: Real, group: str, topic: str, offset: int) -> None:
    consumer = Consumer({"bootstrap.servers": real.cluster.bootstrap_servers, "group.id": group})

    def is_committed() -> bool:
        try:
            consumer.commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=False)
        except KafkaException:  # The coordinator may still be loading.
            return False
        return True

    try:
        wait_until(is_committed, SERVER_PATIENCE_S, f"{group} has committed")
    finally:
        consumer.close()


def elect_on_the_command_line(real: Real, read: str, unread: str) -> None:
    """Elect a leader for the topic that groups have read, and only plan the election of the other topic."""

    def command_forecast(topic: str) -> dict[str, Any]:
        (document,) = json.loads(real.done("partition", "elect", "--unclean", topic, "--json"))["partitions"]
        return dict(document)

    assert command_forecast(unread)["records_lost"] is None
    assert real.client.topic(unread)[0].leader == -1
    assert "was not confirmed" in real.refused(3, "partition", "elect", "--unclean", unread, "--execute")
    # The groups' coordinators may have been on brokers 2 and 3.
    wait_until(lambda: command_forecast(read)["records_lost"] == 15, SERVER_PATIENCE_S, "commits are read")
    assert command_forecast(read)["groups_past_end"] == [{"group": "ahead", "offset": 25}]
    printed = real.done("partition", "elect", "--unclean", f"{read}:0", "--execute", "--confirm", read)
    assert f"leads {read}-0. If the committed offsets are valid, the loss is at least 15 offsets." in printed
    assert [line for line in real.audit() if line["phase"] == "intent"][-1]["operation"] == "elect-unclean"


def test_unclean_election_plan_predicts_the_number_of_records_that_are_actually_lost(
    healed: Sandbox, tmp_path: Path
) -> None:
    real = Real.of(healed, tmp_path)
    topics = seen, read, unread = [unique(name) for name in ("loss-seen", "loss-read", "loss-unread")]
    for topic in topics:
        real.client.create(topic, assignment=[[2, 3]], settings={"min.insync.replicas": "1"})
        real.produce(topic, 10)
    with Live(target(healed.bootstrap_servers)) as console:
        console.wait(is_fully_loaded)
        for group, topic, offset in (("ahead", read, 25), ("behind", read, 5), ("bogus", seen, 9_000)):
            commit(real, group, topic, offset)
        healed.inject_fault(FaultAction.STOP, "broker-3")
        for topic in topics:
            wait_for_state(console, topic, isr={2})
            real.produce(topic, 30)
            assert real.bounds(topic) == (0, 40)
        wait_until_sampled(console, seen, 40)
        healed.inject_fault(FaultAction.KILL, "broker-2")
        wait_for_state(console, seen, offline=True)
        healed.inject_fault(FaultAction.RESTART, "broker-3")

        plan = plan_in_console(console, seen, lambda forecast: end_offsets(forecast) == {3: 10})
        forecast = forecast_of(plan)
        assert (forecast["leader"], forecast["records_lost"], forecast["lossless_brokers"]) == (3, 30, [2])
        assert "Bringing back broker 2 with its data restores partition 0 without loss." in plan.warnings[0]
        outcome = apply_in_console(console, plan)
        assert outcome.message == f"Broker 3 now leads {seen}-0. The loss is at least 30 offsets."

        elect_on_the_command_line(real, read, unread)
        assert {real.client.topic(topic)[0].leader for topic in (seen, read)} == {3}

        outdated = plan_in_console(console, unread, lambda forecast: True)
        healed.inject_fault(FaultAction.RESTART, "broker-2")
        for topic in topics:
            wait_for_state(console, topic, isr={2, 3})
        with pytest.raises(GuardError, match="has regained a leader"):
            apply_in_console(console, outdated)
    assert [real.bounds(topic)[1] for topic in topics] == [10, 10, 40]
    for topic in topics:
        real.client.delete(topic)


def test_unclean_election_plan_warns_if_kafka_will_elect_the_replica_with_the_shorter_log(
    healed: Sandbox, tmp_path: Path
) -> None:
    real = Real.of(healed, tmp_path)
    topic = unique("loss-by-order")
    real.client.create(topic, assignment=[[3, 2, 1]], settings={"min.insync.replicas": "1"})
    with Live(target(healed.bootstrap_servers)) as console:
        for broker, isr in ((2, {1, 2, 3}), (1, {1, 3})):
            wait_for_state(console, topic, isr=isr)
            real.produce(topic, 10)
            healed.inject_fault(FaultAction.STOP, f"broker-{broker}")
        wait_for_state(console, topic, isr={3})
        real.produce(topic, 10)
        wait_until_sampled(console, topic, 30)
        healed.inject_fault(FaultAction.KILL, "broker-3")
        healed.inject_fault(FaultAction.RESTART, "broker-1")
        first = plan_in_console(console, topic, lambda forecast: end_offsets(forecast) == {1: 20})
        healed.inject_fault(FaultAction.RESTART, "broker-2")
        plan = plan_in_console(console, topic, lambda forecast: end_offsets(forecast) == {2: 10, 1: 20})

        with pytest.raises(GuardError, match="changed its live replicas"):
            apply_in_console(console, first)
        assert any("broker 1 has 10 more offsets than broker 2" in warning for warning in plan.warnings)
        assert (forecast_of(plan)["leader"], forecast_of(plan)["records_lost"]) == (2, 20)
        assert apply_in_console(console, plan).is_done
        wait_until(lambda: real.client.topic(topic)[0].leader == 2, SERVER_PATIENCE_S, "broker 2 leads")
        healed.inject_fault(FaultAction.RESTART, "broker-3")
        wait_for_state(console, topic, isr={1, 2, 3})
    assert real.bounds(topic) == (0, 10)
    real.client.delete(topic)


def test_unclean_election_for_an_offline_partition_can_be_run_from_the_problems_screen(
    healed: Sandbox, tmp_path: Path
) -> None:
    """With min.insync.replicas=2, broker 3 stays eligible on KRaft, where only one topic needs the election."""
    real = Real.of(healed, tmp_path)
    lossy = unique("by-key")
    eligible = unique("still-eligible")
    for topic, min_isr in ((lossy, "1"), (eligible, "2")):
        real.client.create(topic, assignment=[[2, 3]], settings={"min.insync.replicas": min_isr})
    command = ktui("-b", healed.bootstrap_servers, "--screen", "problems")
    with Live(target(healed.bootstrap_servers)) as witness, Terminal(command, columns=160) as console:
        real.produce(lossy, 10)
        healed.inject_fault(FaultAction.STOP, "broker-3")
        wait_for_state(witness, lossy, isr={2})
        console.wait_for("broker 3 is", SERVER_PATIENCE_S)
        console.wait_for(" 0 msg/s", SERVER_PATIENCE_S)
        real.produce(lossy, 300)  # Enough for a one-minute mean above 1 msg/s.
        console.wait_for(lambda lines: re.search(r" [1-9][\d.]* msg/s", lines[0]), SERVER_PATIENCE_S)
        healed.inject_fault(FaultAction.KILL, "broker-2")
        wait_for_state(witness, lossy, offline=True)
        healed.inject_fault(FaultAction.RESTART, "broker-3")
        plan_in_console(witness, lossy, lambda forecast: end_offsets(forecast) == {3: 10})
        if healed.zookeeper:
            real.done("partition", "elect", "--unclean", eligible, "--execute", "--confirm", eligible)
        wait_for_state(witness, eligible, isr={3})
        assert real.done("partition", "elect", "--unclean", eligible, "--json") == '{"partitions": []}\n'

        console.wait_gone("broker 3 is", SERVER_PATIENCE_S)
        console.wait_for("Last resort: press O")
        console.press("O")
        console.wait_for("Unclean leader election")
        if console.shows("choose one of"):  # Internal topics can be offline too.
            console.press("ctrl+u")
            console.type(lossy)
            console.press("ctrl+s")
        console.wait_for("end offsets: 10 on broker 3")
        console.wait_for("(ktui last saw end offset")
        console.type(lossy)
        console.press("enter")
        console.wait_for(f"Broker 3 now leads {lossy}-0.", SERVER_PATIENCE_S)
    for topic in (lossy, eligible):
        real.client.delete(topic)
