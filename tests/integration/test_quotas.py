"""Quotas on real clusters of both kinds: what was set is listed, and a producer above its rate is slowed down."""

import json
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from ktui.adapters.changes.operations.set_quota import SetQuota
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.adapters.sandbox.cluster import Sandbox
from tests.integration.real import WITHIN_S, Real
from tests.support.clients.dead_letters import connect_headers
from tests.support.clients.independent import retry_transient, wait_until
from tests.support.tails import TrackingProducer

pytestmark = pytest.mark.integration


@pytest.fixture
def real(cluster: Sandbox, tmp_path: Path) -> Iterator[Real]:
    """Remove all quotas afterwards, because other tests share the cluster."""
    made = Real.of(cluster, tmp_path)
    yield made
    for quota in listed(made):
        entity = quota["entity"]
        limits = dict.fromkeys(quota["limits"])
        plan = SetQuota(entity, limits)
        made.done(*OPERATIONS_BY_NAME["set-quota"].command_args(plan))


def listed(real: Real) -> list[dict[str, Any]]:
    quotas: list[dict[str, Any]] = json.loads(real.done("quota", "list", "--json"))["quotas"]
    return quotas


def quotas_of(real: Real, **entity: str | None) -> dict[str, float]:
    named = {kind.replace("_", "-"): name for kind, name in entity.items()}
    return next((one["limits"] for one in listed(real) if one["entity"] == named), {})


def test_quotas_are_listed_after_being_set_and_disappear_after_being_deleted(real: Real) -> None:
    ann = ("--user", "ann", "--client-defaults")
    words = ("--producer-rate", "20M", "--consumer-rate", "500k", "--request-percentage", "200")
    tried = real.done("quota", "set", *ann, *words, "--validate-only")
    assert "can be changed. Nothing was changed" in tried
    assert quotas_of(real, user="ann", client_id=None) == {}
    real.done("quota", "set", *ann, *words, "--controller-mutation-rate", "10")
    requested = {"producer_byte_rate": 20e6, "consumer_byte_rate": 5e5, "request_percentage": 200.0}
    assert quotas_of(real, user="ann", client_id=None) == {**requested, "controller_mutation_rate": 10.0}
    confirmed = ("--confirm", "ann default")
    real.done("quota", "delete", *ann, "--limit", "controller-mutation-rate", *confirmed)
    assert quotas_of(real, user="ann", client_id=None) == requested
    assert "not confirmed" in real.refused(3, "quota", "delete", *ann)
    real.done("quota", "delete", *ann, *confirmed)
    assert "it has no quotas" in real.refused(1, "quota", "delete", *ann, *confirmed)
    assert listed(real) == []


@pytest.mark.extended
def test_quotas_can_be_set_and_deleted_for_the_default_user_and_for_an_ip_address(real: Real) -> None:
    real.done("quota", "set", "--user-defaults", "--producer-rate", "50M")
    real.done("quota", "set", "--ip", "10.1.2.3", "--connection-rate", "50")
    assert "connection_creation_rate" in real.refused(
        1, "quota", "set", "--ip", "10.1.2.3", "--connection-rate", "5.5"
    )
    assert quotas_of(real, user=None) == {"producer_byte_rate": 50e6}
    assert quotas_of(real, ip="10.1.2.3") == {"connection_creation_rate": 50.0}
    real.done("quota", "set", "--ip", "10.1.2.3", "--connection-rate", "none")
    real.done("quota", "delete", "--user-defaults", "--confirm", "default")
    assert listed(real) == []


@pytest.mark.extended
def test_broker_throttles_a_producer_after_quota_set_limits_its_byte_rate(real: Real) -> None:
    real.client.create("held", 1, 1)
    throttled: list[float] = []
    settings = {"bootstrap.servers": real.cluster.bootstrap_servers, "client.id": "hasty"}
    producer = Producer({**settings, "throttle_cb": lambda event: throttled.append(event.throttle_time)})

    def is_slowed_down() -> bool:
        for _ in range(10):
            producer.produce("held", b"x" * 10_000)
        producer.flush(WITHIN_S)
        return any(throttled)

    assert not is_slowed_down()
    real.done("quota", "set", "--client", "hasty", "--producer-rate", "10k")
    wait_until(is_slowed_down, WITHIN_S, "the broker tells the producer that it waits for its quota")
    real.client.delete("held")


@pytest.mark.extended
@pytest.mark.parametrize("size", [100, 200_000], ids=["within-quota", "over-quota"])
def test_commands_that_read_records_report_throttling_if_a_batch_exceeds_the_consumer_quota(
    real: Real, new_topic: Callable[..., str], size: int
) -> None:
    """A broker never serves a batch that is larger than ten seconds of the quota."""
    topic = new_topic(3, 1)
    pen = TrackingProducer(real.cluster.bootstrap_servers, topic)
    group = f"{topic}-readers"
    for partition in range(3):
        pen.write(
            b"k", b"x" * size, connect_headers("orders", 0, 0, "DataException", "bad"), partition=partition
        )
    pen.flush()
    consumer = Consumer({"bootstrap.servers": real.cluster.bootstrap_servers, "group.id": group})
    offsets = [TopicPartition(topic, partition, 0) for partition in range(3)]
    retry_transient(lambda: consumer.commit(offsets=offsets, asynchronous=False))
    consumer.close()
    real.done("quota", "set", "--client-defaults", "--consumer-rate", "1000")
    for success, words in (
        ("DataException", ("dlq", "causes", topic)),
        ("will skip", ("group", "reset", group, "--skip-record", "--topic", f"{topic}:0")),
        (group, ("group", "why", group, "--for", "0")),
    ):
        ran = real.ktui(*words)
        output = " ".join((ran.stdout + ran.stderr).split())
        assert ran.returncode in ((0, 1) if size == 100 else (0, 1, 2)), output
        assert "Traceback" not in output
        assert "unexpected" not in output
        assert (success if size == 100 else "over its quota") in output, output
