"""Which dead letters are sent, to which topic and partition, and what the plan says about it."""

import json
import os
import struct
from collections.abc import Callable
from pathlib import Path
from typing import Any
from zlib import crc32

import pytest

from ktui.adapters.acls.model import ResourceKind
from ktui.adapters.changes.dlq.selection import SendBack
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.common.errors import AuthorizationError, NothingToDoError, RequestError
from ktui.adapters.common.masking import MaskRule
from ktui.adapters.dlq.journal import journal_path
from tests.adapters.changes.dlq.java_partitioner import java
from tests.adapters.changes.dlq.send_back_stage import ALL, Stage
from tests.adapters.changes.scenarios import DLQ, add_dead_letter, with_dead_letters
from tests.adapters.dlq.old_journals import FORMAT_1
from tests.adapters.records.reading.batch_builders import oracle
from tests.support.clients.dead_letters import Headers, connect_headers, quarkus_headers, spring_headers
from tests.support.clusters.simulated import records as simulated_records
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.partition import NOW_MS, PRODUCER_ID

KEYS = [b"c%d" % number for number in range(40)]


@pytest.fixture
def stage(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Stage:
    """An empty dead-letter topic, `orders` with two partitions, and `payments`."""
    monkeypatch.setattr(os, "fsync", lambda handle: None)
    cluster = with_dead_letters(SimulatedCluster(), 0)
    cluster.put("payments", ((1,),))
    return Stage(cluster, tmp_path, monkeypatch, ConnectionConfig())


def spring(topic: str, partition: int = 0, offset: int = 0, prefix: str = "kafka_dlt-") -> Headers:
    return spring_headers(topic, partition, offset, "X", "no", prefix)


def pointer(topic: str) -> Headers:
    """Return the headers of a share group's dead letter, which has no key and no value."""
    return [
        ("__dlq.errors.topic", topic.encode()),
        ("__dlq.errors.partition", b"0"),
        ("__dlq.errors.offset", b"0"),
    ]


def plan_text(stage: Stage, **given: Any) -> str:
    plan = stage.plan(**given)
    return "\n".join((*plan.facts, *plan.warnings))


def fail(stage: Stage, count: int) -> None:
    for number in range(count):
        add_dead_letter(stage.cluster, number)


def fill(stage: Stage, count: int, keys: list[bytes], place: Callable[[bytes], int]) -> None:
    stage.cluster.put("orders", ((1,),) * count)
    for key in keys:
        stage.cluster.append(("orders", place(key)), key, b"old")


def sent_partitions(stage: Stage) -> dict[bytes, int]:
    return {
        record.key: partition
        for partition, log in enumerate(stage.cluster.topics["orders"])
        for batch in log.committed()
        for record in oracle(batch.data)
        if record.value == b"again"
    }


# The target topic


@pytest.mark.slow
@pytest.mark.parametrize(
    "inherited", [spring("orders", prefix="kafka_"), spring("orders"), spring("orders")[4:5]]
)
def test_dlq_send_back_requires_an_explicit_target_if_the_headers_name_several_source_topics(
    stage: Stage, inherited: Headers
) -> None:
    stage.cluster.append(("orders", 0), b"k", b"the order")
    stage.cluster.append((DLQ, 0), b"k", b"the payment", (*inherited, *spring("payments")))
    with pytest.raises(RequestError, match=r"several source topics \(orders, payments\).*--to"):
        stage.plan()
    assert stage.send(to="payments").is_done
    assert (stage.seen, len(stage.cluster.read("payments"))) == ([b"the order"], 1)


@pytest.mark.slow
def test_dlq_send_back_resolves_an_ambiguous_source_topic_by_finding_the_original_record(
    stage: Stage,
) -> None:
    stage.cluster.append(("orders", 0), b"k", b"v")
    stage.cluster.append((DLQ, 0), b"k", b"v", (*spring("orders"), *spring("payments")))
    assert stage.send().is_done
    assert stage.seen == [b"v", b"v"]


@pytest.mark.slow
def test_dlq_send_back_ignores_partition_headers_that_refer_to_another_topic(
    stage: Stage,
) -> None:
    for number, key in enumerate(KEYS[:8]):
        stage.cluster.append((DLQ, 0), key, b"again", (*spring("payments"), *spring("orders", 1, number)))
    stage.send(to="orders")
    assert set(sent_partitions(stage).values()) == {1}


@pytest.mark.slow
@pytest.mark.parametrize("to", [None, "orders"])
def test_dlq_send_back_is_refused_if_it_would_expose_fields_masked_in_any_source_topic(
    stage: Stage, to: str | None
) -> None:
    stage.target = ConnectionConfig(mask_rules=(MaskRule("payments", ".card"),))
    stage.cluster.append(("orders", 0), b"k", b"v")
    stage.cluster.append((DLQ, 0), b"k", b"v", (*spring("orders"), *spring("payments")))
    with pytest.raises(RequestError, match="payments has a mask that orders lacks"):
        stage.plan(to=to)


@pytest.mark.slow
def test_dlq_send_back_is_refused_if_the_spring_headers_point_to_an_unrelated_record(
    stage: Stage,
) -> None:
    """Spring does not add a second source header there, so an inherited one looks like its own."""
    stage.cluster.append(("payments", 0), b"k", b"the original")
    stage.cluster.append((DLQ, 0), b"k", b"another record", spring("payments", prefix="kafka_"))
    with pytest.raises(RequestError, match="header that names payments may be inherited"):
        stage.plan()
    stage.cluster.append((DLQ, 0), b"k", b"the original", spring("payments", prefix="kafka_"))
    stage.cluster.append((DLQ, 0), b"k", b"confirmed by the topic's name", spring("orders", prefix="kafka_"))
    assert stage.plan().request.startswith("Produce 2 ")


@pytest.mark.slow
@pytest.mark.parametrize("prefix", ["kafka_dlt-", "kafka_"])
def test_dead_letter_that_passed_through_retry_topics_is_sent_back_to_the_main_topic(
    stage: Stage, prefix: str
) -> None:
    topics = ("orders", "orders-retry", "orders-retry-1000")
    stage.cluster.append(
        (DLQ, 0), b"k", b"v", [one for topic in topics for one in spring(topic, prefix=prefix)]
    )
    assert stage.send().is_done
    assert stage.seen == [b"v"]


@pytest.mark.parametrize("second", ["payments-retry", "orders-retrying", "orders-retry-billing"])
def test_dlq_send_back_does_not_mistake_a_similarly_named_topic_for_a_retry_topic(
    stage: Stage, second: str
) -> None:
    stage.cluster.append((DLQ, 0), b"k", b"v", (*spring("orders"), *spring(second)))
    with pytest.raises(RequestError, match="several source topics"):
        stage.plan()


@pytest.mark.slow
def test_masked_dead_letter_is_sent_to_an_unmasked_topic_only_if_the_original_record_is_there(
    stage: Stage,
) -> None:
    stage.target = ConnectionConfig(mask_rules=(MaskRule(DLQ, ".card"),))
    stage.cluster.append((DLQ, 0), b"k", b"v", spring("payments", prefix="kafka_"))
    with pytest.raises(RequestError, match=f"{DLQ} has a mask that payments lacks"):
        stage.plan(to="payments")
    stage.cluster.append(("payments", 0), b"k", b"v")
    assert stage.send(to="payments").is_done


@pytest.mark.slow
@pytest.mark.parametrize("to", [None, "orders"])
def test_dlq_send_back_is_refused_if_copying_the_original_record_would_expose_masked_fields(
    stage: Stage, to: str | None
) -> None:
    """The original is itself a dead letter, and sending it removes the header that masks it."""
    stage.target = ConnectionConfig(mask_rules=(MaskRule("payments", ".card"),))
    stage.cluster.put("failures", ((1,),))
    stage.cluster.append(("failures", 0), b"k", b'{"card": "4111"}', spring("payments"))
    stage.cluster.append((DLQ, 0), None, None, pointer("failures"))
    with pytest.raises(RequestError, match="payments has a mask that"):
        stage.plan(to=to)


@pytest.mark.slow
def test_dlq_send_back_to_the_schema_registry_topic_requires_an_explicit_target(
    stage: Stage,
) -> None:
    stage.cluster.put("_schemas", ((1,),))
    stage.cluster.append((DLQ, 0), b"k", b"v", spring("_schemas"))
    with pytest.raises(RequestError, match="_schemas looks like an internal topic"):
        stage.plan()
    assert stage.send(to="_schemas").is_done


@pytest.mark.slow
def test_dlq_send_back_still_writes_to_other_topics_if_describe_is_denied_on_one_topic(
    stage: Stage,
) -> None:
    cluster = stage.cluster
    describe = cluster.admin.topic

    async def deny(name: str) -> Any:
        if name == "payments":
            raise AuthorizationError(29, "TOPIC_AUTHORIZATION_FAILED", "denied")
        return await describe(name)

    stage.patch.setattr(cluster.admin, "topic", deny)
    stage.cluster.append((DLQ, 0), b"k", b"v", spring("payments"))
    fail(stage, 6)
    assert "not authorized: requires Describe on topic payments" in plan_text(stage)
    stage.send()
    assert stage.seen == ALL


@pytest.mark.slow
def test_dlq_send_back_still_writes_to_other_topics_if_write_is_denied_on_one_topic(
    stage: Stage,
) -> None:
    stage.cluster.granted[ResourceKind.TOPIC, "payments"] = frozenset({AclOperation.DESCRIBE})
    stage.cluster.append((DLQ, 0), b"k", b"v", spring("payments"))
    assert [refusal.guard for refusal in stage.plan().refusals] == [GuardName.PERMISSION]
    fail(stage, 6)
    assert "not authorized: requires Write on topic payments" in plan_text(stage)
    stage.send()
    assert stage.seen == ALL


@pytest.mark.slow
def test_dlq_send_back_plan_stays_short_if_a_header_holds_a_huge_topic_name(stage: Stage) -> None:
    fail(stage, 1)
    stage.cluster.append((DLQ, 0), b"k", b"v", spring("x" * 40_000))
    assert len(plan_text(stage)) < 2_000


# The payload


def test_dlq_send_back_refuses_to_copy_an_original_record_that_is_newer_than_its_dead_letter(
    stage: Stage,
) -> None:
    stage.cluster.append((DLQ, 0), None, None, pointer("orders"))
    stage.patch.setattr(simulated_records, "NOW_MS", NOW_MS + 3_000)
    stage.cluster.append(("orders", 0), b"k", b"written after the topic was recreated")
    with pytest.raises(RequestError, match="is newer than the dead letter"):
        stage.plan()


@pytest.mark.slow
def test_plan_and_audit_log_name_the_topic_that_dead_letter_payloads_are_copied_from(stage: Stage) -> None:
    stage.cluster.append(("payments", 0), b"k", b"confidential")
    stage.cluster.append((DLQ, 0), None, None, pointer("payments"))
    assert "1 dead letter will be copied from payments" in plan_text(stage, to="orders")
    stage.send(to="orders")
    intent = json.loads((stage.folder / "audit").read_text().splitlines()[0])
    assert intent["parameters"]["payloads_from"] == {"payments": 1}


def test_dlq_send_back_is_refused_if_a_record_has_no_payload_and_several_source_topics(
    stage: Stage,
) -> None:
    stage.cluster.append(("payments", 0), b"k", b"confidential")
    stage.cluster.append((DLQ, 0), None, None, (*spring("payments"), *pointer("orders")))
    with pytest.raises(RequestError, match="several source topics"):
        stage.plan(to="orders")


@pytest.mark.slow
def test_dlq_send_back_plan_counts_the_dead_letters_that_differ_from_their_original_records(
    stage: Stage,
) -> None:
    order = b'{"id":7}'
    for offset, (value, kind) in enumerate(((order, b"Order"), (b'"eyJpZCI6N30="', b"[B"), (order, b"[B"))):
        stage.cluster.append(("orders", 0), b"k", order, [("__TypeId__", b"Order")])
        stage.cluster.append((DLQ, 0), b"k", value, (("__TypeId__", kind), *spring("orders", 0, offset)))
    stage.cluster.append((DLQ, 0), b"k", order, spring("orders", 1, 0))
    text = plan_text(stage)
    assert "2 dead letters differ from the original records (value: 1, headers: 2; for example 0:1)" in text
    assert "1 dead letter could not be compared" in text
    assert "differ" not in plan_text(stage, only=(0, 0))
    stage.send(only=(0, 1))
    assert stage.cluster.read("orders")[-1].value == b'"eyJpZCI6N30="'


@pytest.mark.slow
def test_dlq_send_back_plan_counts_the_dead_letters_whose_original_records_are_unreadable(
    stage: Stage,
) -> None:
    fail(stage, 6)
    stage.cluster.put("orders", ((1,), (2,)))
    stage.cluster.dead.add(2)
    assert "6 dead letters could not be compared" in plan_text(stage)


@pytest.mark.slow
@pytest.mark.parametrize("prefix", ["kafka_dlt-", "kafka_", "x-"])
def test_dlq_send_back_can_restore_the_original_timestamp_from_a_spring_header(
    stage: Stage, prefix: str
) -> None:
    stage.cluster.configs["orders"]["retention.ms"] = "-1"
    earlier = NOW_MS - 5 * 3_600_000
    name = f"{prefix}original-timestamp"
    headers = dict(spring("orders", prefix=prefix)) | {name: struct.pack(">q", earlier)}
    stage.cluster.append((DLQ, 0), b"k", b"v", list(headers.items()))
    stage.send(keeps_timestamp=True)
    assert [record.timestamp for record in stage.cluster.read("orders")] == [earlier]


@pytest.mark.slow
def test_dlq_send_back_copies_the_original_records_timestamp_if_there_is_no_timestamp_header(
    stage: Stage,
) -> None:
    stage.cluster.configs["orders"]["retention.ms"] = "-1"
    stage.cluster.append(("orders", 0), b"k", b"v")
    stage.patch.setattr(simulated_records, "NOW_MS", NOW_MS + 60_000)
    stage.cluster.append((DLQ, 0), b"k", b"v", quarkus_headers("orders", 0, 0, "X", "no"))
    stage.send(keeps_timestamp=True)
    assert [record.timestamp for record in stage.cluster.read("orders")] == [NOW_MS, NOW_MS]


# The partition


@pytest.mark.slow
def test_dead_letters_return_to_their_original_partitions_if_no_partitions_were_added(stage: Stage) -> None:
    fill(stage, 12, KEYS, lambda key: java(key) % 12)
    expected = {key: crc32(key) % 12 for key in (b"import-%d" % number for number in range(30))}
    for key, partition in expected.items():
        stage.cluster.append((DLQ, 0), key, b"again", spring("orders", partition, 999))
    assert "will keep the original partition" in plan_text(stage)
    stage.send()
    assert sent_partitions(stage) == expected


@pytest.mark.slow
def test_dead_letters_are_repartitioned_by_key_if_the_target_topic_has_gained_partitions(
    stage: Stage,
) -> None:
    fill(stage, 12, KEYS, lambda key: crc32(key) % 12)
    for key in KEYS:
        stage.cluster.append((DLQ, 0), key, b"again", spring("orders", crc32(key) % 5, 999))
    assert "orders appears to have grown from 5 to 12 partitions" in plan_text(stage)
    stage.send()
    assert sent_partitions(stage) == {key: crc32(key) % 12 for key in KEYS}


@pytest.mark.slow
def test_dlq_send_back_guesses_the_crc32_partitioner_from_a_few_keys_in_the_target_topic(
    stage: Stage,
) -> None:
    keys = [b"tenant-%d" % number for number in range(12)]
    fill(stage, 3, keys[:8], lambda key: crc32(key) % 3)
    for key in keys:
        stage.cluster.append((DLQ, 0), key, b"again")
    assert "ktui guessed the partition for 4 dead letters using crc32" in plan_text(stage, to="orders")
    stage.send(to="orders")
    assert sent_partitions(stage) == {key: crc32(key) % 3 for key in keys}


@pytest.mark.slow
def test_dlq_send_back_skips_keys_absent_from_the_target_topic_if_the_partitioner_is_unknown(
    stage: Stage,
) -> None:
    fill(stage, 12, KEYS, lambda key: KEYS.index(key) % 12)
    for key in (KEYS[7], b"new"):
        stage.cluster.append((DLQ, 0), key, b"again")
    assert "no known partitioner matches the keys in orders" in plan_text(stage, to="orders")
    stage.send(to="orders")
    assert sent_partitions(stage) == {KEYS[7]: 7}
    stage.send(to="orders", partitioner="crc32")
    assert sent_partitions(stage) == {KEYS[7]: 7, b"new": crc32(b"new") % 12}


@pytest.mark.slow
def test_resumed_dlq_send_back_keeps_the_partitioner_of_the_records_already_sent(stage: Stage) -> None:
    stage.cluster.put("orders", ((1,),) * 3)
    for key in KEYS:
        stage.cluster.append((DLQ, 0), key, b"again")
    stage.send(to="orders", partitioner="crc32", first=30)
    stage.send(to="orders")
    assert sent_partitions(stage) == {key: crc32(key) % 3 for key in KEYS}


# What was sent before


@pytest.mark.slow
def test_resend_option_is_required_for_dead_letters_already_sent_to_another_topic(
    stage: Stage,
) -> None:
    fail(stage, 6)
    stage.send(to="payments")
    with pytest.raises(NothingToDoError, match=r"6 dead letters were already sent to payments.*--resend"):
        stage.plan()
    first = stage.plan(resends=True, first=4)
    second = stage.plan(resends=True)
    assert "--resend" in operation_for(first.change).command_args(first.change)
    for plan in (first, second):
        assert stage.apply(plan).is_done
    assert stage.seen == ALL
    with pytest.raises(NothingToDoError, match="6 dead letters were already sent to orders"):
        stage.plan(resends=True)


@pytest.mark.slow
def test_resend_option_sends_a_selected_dead_letter_to_the_same_topic_again(stage: Stage) -> None:
    fail(stage, 2)
    stage.send()
    assert "1 dead letter was already sent to orders and will be resent" in plan_text(
        stage, only=(0, 1), resends=True
    )
    stage.send(only=(0, 1), resends=True)
    assert stage.seen == [b"v0", b"v1", b"v1"]


@pytest.mark.slow
@pytest.mark.parametrize("without_transactions", [False, True])
@pytest.mark.parametrize("loss", ["recreated", "one partition", "journal without receipts"])
def test_dead_letters_that_the_target_lost_are_reported_and_resent_exactly_once(
    stage: Stage, loss: str, without_transactions: bool
) -> None:
    cluster = stage.cluster
    for number in range(6):
        add_dead_letter(cluster, number)
    stage.send(without_transactions=without_transactions)
    cluster.topics["orders"][0].batches.clear()
    if loss != "one partition":
        cluster.topics["orders"][1].batches.clear()
    if loss == "recreated":
        cluster.put("orders", ((1,),) * 2, topic_id=b"r" * 16)
        for number in range(8):
            cluster.append(("orders", number % 2), None, b"new")
    if loss == "journal without receipts":
        stage.journal.write_text(stage.journal.read_text().replace('"receipts"', '"ignored"'))
    with pytest.raises(RequestError, match=r"recreated or truncated.*--resend"):
        stage.plan()
    first = stage.plan(resends=True, first=1)
    rival = stage.plan(resends=True, first=2)
    stage.apply(first)
    stage.apply(rival)
    for _ in range(4):
        cluster.append(("orders", 0), None, b"new")
    stage.send(resends=True)
    assert [value for value in stage.seen if value != b"new"] == ALL
    with pytest.raises(NothingToDoError):
        stage.plan(resends=True)


@pytest.mark.slow
def test_unavailable_partition_or_open_transaction_in_the_target_is_not_a_loss(stage: Stage) -> None:
    for number in range(6):
        add_dead_letter(stage.cluster, number)
    stage.send()
    stage.cluster.topics["orders"][0].open[PRODUCER_ID] = 0
    for unavailable in (set(), {("orders", 1)}):
        stage.cluster.unavailable = unavailable
        with pytest.raises(NothingToDoError):
            stage.plan(resends=True)


@pytest.mark.slow
def test_dlq_send_back_skips_records_marked_as_sent_in_a_version_1_journal(stage: Stage) -> None:
    fail(stage, 6)
    cluster = stage.cluster
    path = journal_path(stage.folder, cluster.cluster_id, DLQ, cluster.describe(DLQ).id)
    path.parent.mkdir()
    path.write_bytes(FORMAT_1.read_bytes())
    assert "3 dead letters were already sent (target topic not recorded)" in plan_text(stage, to="payments")
    stage.send()
    assert stage.seen == ALL[3:]
    with pytest.raises(NothingToDoError):
        stage.plan()
    with pytest.raises(
        NothingToDoError, match="--resend also sends the 3 dead letters with no recorded target"
    ):
        stage.plan(to="payments")


# Causes


@pytest.mark.slow
def test_dlq_send_back_can_filter_by_either_the_root_cause_or_the_outer_exception(stage: Stage) -> None:
    for number, root in enumerate(("a.Timeout: node 1", "a.Timeout: node 2", "a.Invalid: negative")):
        headers = dict(connect_headers("orders", 0, number, "X", "no customer c42"))
        headers["__connect.errors.exception.stacktrace"] = f"X: no\n\tat a\nCaused by: {root}\n".encode()
        stage.cluster.append((DLQ, 0), b"k", ALL[number], list(headers.items()))
    change = stage.plan(causes=("3efe96c7",)).change
    assert isinstance(change, SendBack)
    assert change.choice is not None
    (timeout, two), (_, one) = change.choice.causes.most_common()
    assert (two, one) == (2, 1)
    assert "Cause ID 3efe96c7 matches 2 causes" in plan_text(stage, causes=("3efe96c7",))
    stage.send(causes=(timeout.id,))
    assert stage.seen == ALL[:2]
