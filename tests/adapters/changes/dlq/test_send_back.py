"""Sending dead letters back: the plan, skipped records, and resuming after an interruption."""

import asyncio
import os
import time
from functools import partial
from typing import Any

import pytest

from ktui.adapters.acls.model import ResourceKind
from ktui.adapters.changes.dlq.selection import SendBack
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.plan import ChangeProgress, OutcomeState
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import (
    ConfigError,
    NoResponseError,
    NothingToDoError,
    RequestError,
)
from ktui.adapters.common.masking import MaskRule
from ktui.adapters.dlq.journal import Journal
from tests.adapters.changes.dlq.send_back_stage import ALL, Stage, stage
from tests.adapters.changes.scenarios import DLQ, add_dead_letter, with_billing
from tests.support.clients.dead_letters import Headers, connect_headers, quarkus_headers, streams_headers
from tests.support.clusters.simulated.partition import PRODUCER_ID
from tests.support.virtual_time import run_virtual
from tests.tui.builders import topic

__all__ = ["stage"]


@pytest.mark.slow
def test_repeated_dlq_send_back_skips_dead_letters_that_were_already_sent(stage: Stage) -> None:
    assert stage.send(first=1).message == f"Sent 1 dead letter from {DLQ} back to orders."
    assert stage.seen == ALL[:1]
    assert "Not included: 1 dead letter was already sent to orders." in stage.plan().facts
    assert stage.send().is_done
    assert stage.seen == ALL
    with pytest.raises(NothingToDoError, match="6 dead letters were already sent to orders"):
        stage.plan()


@pytest.mark.slow
@pytest.mark.parametrize("readable", [(), ("audit",)])
def test_dlq_send_back_plan_warns_if_consumer_groups_of_the_target_could_not_be_checked(stage, readable):
    cluster = stage.cluster
    offsets = {name: {("orders", 0): 0} for name in ("billing", *readable)}
    with_billing(cluster)
    cluster.offset_fetch_errors = {"billing": ErrorCode.NOT_COORDINATOR}
    cluster.groups = offsets
    warnings = " ".join(stage.plan().warnings)
    assert "groups could not be checked" in warnings
    assert "may never be processed" not in warnings
    assert ("audit" in warnings) == bool(readable)


@pytest.mark.slow
def test_dlq_send_back_skips_dead_letters_that_arrive_after_planning(stage: Stage) -> None:
    plan = stage.plan()
    add_dead_letter(stage.cluster, 6)
    stage.apply(plan)
    assert stage.seen == ALL


@pytest.mark.slow
def test_overlapping_dlq_send_back_plans_send_each_dead_letter_once(stage: Stage) -> None:
    for plan in (stage.plan(first=4), stage.plan()):
        assert stage.apply(plan).is_done
    assert stage.seen == ALL


@pytest.mark.slow
def test_dlq_send_back_suggests_the_retry_topic_of_its_target(
    stage: Stage,
) -> None:
    operator = stage.operator
    operator.snapshot = lambda: ClusterSnapshot(topics=TopicMap.of([topic("orders-retry-0")]))
    plan = run_virtual(operator.plan(SendBack(DLQ)), stage.patch)
    assert plan.facts[-1].startswith("The retry topic orders-retry-0 exists.")


@pytest.mark.slow
def test_dlq_send_back_plan_warns_about_a_dead_letter_that_exceeds_max_message_bytes(stage: Stage) -> None:
    stage.cluster.configs |= {"orders": {"max.message.bytes": "200"}}
    add_dead_letter(stage.cluster, 6, besides=[("long", os.urandom(200))])
    assert "cannot be sent: the record exceeds 200 bytes even when compressed" in " ".join(
        stage.plan().warnings
    )


@pytest.mark.slow
@pytest.mark.parametrize("masked", ["orders", DLQ])
def test_dlq_send_back_refuses_a_target_topic_where_masked_fields_would_be_visible(
    stage: Stage, masked: str
) -> None:
    for name in ("open", "alike", "whole"):
        stage.cluster.put(name, ((1,),))
    rules = (
        MaskRule(masked, ".card"),
        MaskRule("open", ".name"),
        MaskRule("alike", ".card"),
        MaskRule("whole"),
    )
    stage.target = ConnectionConfig(mask_rules=rules)
    with pytest.raises(
        RequestError, match=f"6 dead letters cannot be sent: {masked} has a mask that open lacks"
    ):
        stage.plan(to="open")
    for to in (None, "alike", "whole"):
        assert stage.plan(to=to).request.startswith("Produce 6 ")


NOT_READ = (*quarkus_headers("orders", 1, 0, "X", "no"), ("deserialization-failure-topic", b"orders"))
OF_KARAFKA = (
    ("original_topic", b"orders"),
    ("original_partition", b"1"),
    ("original_offset", b"0"),
    ("original_attempts", b"2"),
)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("key", "value", "headers"),
    [
        (None, None, streams_headers("orders", 1, 0, "X", "no")),
        (b"key", None, NOT_READ),
        (None, b"value", (*NOT_READ, ("deserialization-failure-key", b"true"))),
        (b"1", b"value", OF_KARAFKA),
    ],
    ids=["Streams", "Quarkus, value", "Quarkus, key", "Karafka"],
)
def test_dlq_send_back_sends_the_original_record_if_the_dead_letter_lacks_its_key_or_value(
    stage: Stage, key: bytes | None, value: bytes | None, headers: Headers
) -> None:
    stage.cluster.append((DLQ, 0), key, value, headers)
    with pytest.raises(
        RequestError, match="key or value is missing, and the original record is no longer in its topic"
    ):
        stage.plan(only=(0, 6))
    stage.cluster.append(("orders", 1), b"key", b"value", [("own", b"1")])
    stage.send(only=(0, 6))
    _, again = stage.cluster.read("orders")
    assert (again.key, again.value, again.headers) == (
        b"key",
        b"value",
        [("own", b"1"), ("ktui-sent-back", b"1")],
    )


@pytest.mark.slow
def test_dlq_send_back_plan_warns_if_the_original_headers_cannot_be_recovered(stage: Stage) -> None:
    stage.cluster.append((DLQ, 0), b"key", b"value", streams_headers("orders", 1, 0, "X", "no"))
    assert "1 dead letter will be sent without the application's headers" in " ".join(stage.plan().warnings)
    stage.cluster.append(("orders", 1), b"key", b"value")
    assert "headers" not in " ".join(stage.plan().warnings)


@pytest.mark.slow
def test_dead_letter_without_a_payload_is_not_sent_if_the_original_is_deleted_after_planning(
    stage: Stage,
) -> None:
    stage.cluster.append((DLQ, 0), None, None, streams_headers("orders", 1, 0, "X", "no"))
    stage.cluster.append(("orders", 1), b"key", b"value")
    plan = stage.plan(only=(0, 6))
    stage.cluster.topics["orders"][1].batches.clear()
    assert stage.apply(plan).message.endswith("The rest could not be sent.")


@pytest.mark.slow
def test_dlq_send_back_is_incomplete_if_a_partition_is_unreadable(stage: Stage) -> None:
    cluster = stage.cluster
    cluster.put(DLQ, ((1,), (2,)), leaderless=(1,))
    assert stage.send(first=1).is_done
    outcome = stage.send()
    assert outcome.state is OutcomeState.INCOMPLETE
    assert f"but there may be more. Partition 1 of {DLQ} could not be read" in outcome.message
    assert stage.seen == ALL


@pytest.mark.slow
def test_dlq_send_back_respects_the_rate_limit(stage: Stage) -> None:
    times: list[float] = []
    stage.apply(
        stage.plan(rate=2),
        lambda progress: "Sent back" in progress.message and times.append(time.monotonic()),
    )
    assert [round(at - times[0], 1) for at in times] == [0, 0.5, 1, 1.5, 2, 2.5]


@pytest.mark.slow
@pytest.mark.parametrize("has_effect", [True, False])
def test_dlq_send_back_resumes_without_gaps_or_duplicates_after_a_lost_commit_response(
    stage: Stage, *, has_effect: bool
) -> None:
    stage.become_unreachable(ApiKey.END_TXN, has_effect=has_effect)
    assert ("Its transaction is ended first" in " ".join(stage.plan().warnings)) is not has_effect
    assert stage.send().message.startswith(f"Sent {4 if has_effect else 6} dead letters")
    assert stage.seen == ALL


@pytest.mark.slow
def test_resumed_dlq_send_back_warns_of_duplicates_if_the_last_commit_cannot_be_verified(
    stage: Stage,
) -> None:
    stage.become_unreachable(ApiKey.END_TXN, has_effect=True)
    stage.cluster.topics["orders"][0].batches[0] = stage.cluster.topics[DLQ][0].batches[0]
    assert "The outcome of that batch is unknown, so it may be duplicated." in " ".join(stage.plan().warnings)
    assert stage.send().message.startswith("Sent 6 dead letters")


@pytest.mark.slow
def test_resuming_a_non_transactional_dlq_send_back_duplicates_only_the_interrupted_batch(
    stage: Stage,
) -> None:
    stage.cluster.allows_transactions = False
    assert "After an interruption, the last batch (up to 2 records) may be duplicated." in " ".join(
        stage.plan().warnings
    )
    stage.become_unreachable(ApiKey.PRODUCE, has_effect=True)
    assert "so it may be duplicated." in " ".join(stage.plan().warnings)
    stage.send()
    assert stage.seen == sorted([*ALL[:2], *ALL])


@pytest.mark.slow
def test_dlq_send_back_plan_warns_of_duplicates_if_read_on_the_target_topic_is_denied(stage: Stage) -> None:
    stage.cluster.granted[ResourceKind.TOPIC, "orders"] = frozenset({AclOperation.WRITE})
    plan = stage.plan()
    assert "each record once" not in " ".join(plan.facts)
    assert "the last batch cannot be checked and may be duplicated." in " ".join(plan.warnings)


@pytest.mark.slow
def test_dlq_send_back_aborts_a_rejected_batch_and_resends_it_on_the_next_run(stage: Stage) -> None:
    def refuse(progress: ChangeProgress) -> None:
        if progress.message == "Sent back 2 of 6.":
            stage.cluster.reject(ApiKey.PRODUCE, ErrorCode.NOT_ENOUGH_REPLICAS)

    outcome = stage.apply(stage.plan(), refuse)
    assert outcome.state is OutcomeState.INCOMPLETE
    assert "Sent 2 of 6" in outcome.message
    assert "min.insync.replicas" in outcome.message
    assert [read.committed for api, read in stage.cluster.changes if api is ApiKey.END_TXN] == [
        True,
        False,
    ]
    stage.cluster.restore()
    stage.send()
    assert stage.seen == ALL


@pytest.mark.slow
def test_interrupted_dlq_send_back_finishes_the_in_flight_batch(stage: Stage) -> None:
    plan = stage.plan()

    async def interrupted() -> None:
        task = asyncio.ensure_future(stage.operator.apply(plan, typed="yes"))
        stage.cluster.on_change = lambda: (
            None
            if not stage.cluster.read("orders", is_committed=False) or task.cancelling()
            else task.cancel()
        )
        await asyncio.wait([task])

    run_virtual(interrupted(), stage.patch)
    assert (
        stage.seen == sorted(one.value for one in stage.cluster.read("orders", is_committed=False)) == ALL[:2]
    )
    assert "Interrupted. Sent 2 dead letters" in (stage.folder / "audit").read_text()


@pytest.mark.slow
def test_dead_letters_with_the_same_error_are_skipped_if_the_first_resent_record_fails_again(
    stage: Stage,
) -> None:
    for number in (6, 7):
        add_dead_letter(stage.cluster, number, "too late")

    def fail_again(progress: ChangeProgress) -> None:
        if progress.message == "Sent back 1 of 8.":
            add_dead_letter(stage.cluster, 0)

    outcome = stage.apply(stage.plan(wait_s=5), fail_again)
    assert outcome.state is OutcomeState.INCOMPLETE
    assert "failed again, so the rest were skipped" in outcome.message
    assert stage.seen == [b"v0", b"v6", b"v7"]


@pytest.mark.slow
def test_dlq_send_back_plan_fails_if_an_open_transaction_holds_back_all_dead_letters(stage: Stage) -> None:
    stage.cluster.topics[DLQ][0].open[PRODUCER_ID] = 0
    with pytest.raises(NoResponseError, match="an open transaction holds back 6 offsets"):
        stage.plan()


@pytest.mark.slow
def test_dlq_send_back_is_incomplete_if_an_open_transaction_holds_back_some_dead_letters(
    stage: Stage,
) -> None:
    stage.cluster.topics[DLQ][0].open[PRODUCER_ID] = 4
    outcome = stage.send(without_transactions=True)
    assert (outcome.state, stage.seen) == (OutcomeState.INCOMPLETE, ALL[:4])
    assert "an open transaction holds back 2 offsets" in outcome.message


@pytest.mark.slow
@pytest.mark.parametrize(
    ("lasts_s", "reason"),
    [(600, "Cannot tell if the first record failed again: an open transaction"), (6, "failed again, so")],
)
def test_dlq_send_back_stops_after_one_record_if_an_open_transaction_blocks_the_dlq(
    stage: Stage, lasts_s: int, reason: str
) -> None:
    def fail_again(progress: ChangeProgress) -> None:
        if progress.message == "Sent back 1 of 6.":
            (log,) = stage.cluster.topics[DLQ]
            log.begin_transaction()
            asyncio.get_running_loop().call_later(lasts_s, partial(log.end_transaction, commit=False))
            add_dead_letter(stage.cluster, 0)

    outcome = stage.apply(stage.plan(wait_s=5), fail_again)
    assert (outcome.state, stage.seen) == (OutcomeState.INCOMPLETE, [b"v0"])
    assert reason in outcome.message


@pytest.mark.slow
@pytest.mark.parametrize(
    ("returns_to", "reason"),
    [
        (1, "Cannot tell if the first record failed again: partition 1 of orders-dlq could not be read"),
        (0, "failed again, so"),
    ],
)
def test_dlq_send_back_stops_after_one_record_if_a_dlq_partition_is_unreadable(
    stage: Stage, returns_to: int, reason: str
) -> None:
    cluster = stage.cluster
    cluster.put(DLQ, ((1,),) * 2)
    plan = stage.plan(wait_s=5)
    cluster.unavailable.add((DLQ, 1))

    def fail_again(progress: ChangeProgress) -> None:
        if progress.message == "Sent back 1 of 6.":
            cluster.unavailable.clear()
            cluster.append((DLQ, returns_to), b"k0", b"v0", connect_headers("orders", 0, 0, "X", "no"))

    outcome = stage.apply(plan, fail_again)
    assert (outcome.state, stage.seen) == (OutcomeState.INCOMPLETE, [b"v0"])
    assert reason in outcome.message


@pytest.mark.slow
def test_dlq_send_back_stops_after_one_record_if_a_corrupt_batch_appears_in_the_dlq(stage: Stage) -> None:
    def fail_again(progress: ChangeProgress) -> None:
        if progress.message == "Sent back 1 of 6.":
            add_dead_letter(stage.cluster, 0)
            stage.cluster.topics[DLQ][0].damage(-1)

    outcome = stage.apply(stage.plan(wait_s=5), fail_again)
    assert (outcome.state, stage.seen) == (OutcomeState.INCOMPLETE, [b"v0"])
    assert (
        "Cannot tell if the first record failed again: Some records in orders-dlq could not be read"
        in outcome.message
    )


@pytest.mark.slow
def test_unsendable_dead_letters_are_skipped_and_the_dlq_send_back_plan_explains_why(stage: Stage) -> None:
    stage.cluster.disable(ApiKey.DESCRIBE_CONFIGS)
    cluster = stage.cluster
    add_dead_letter(cluster, 6, besides=[("ktui-sent-back", b"1")])
    add_dead_letter(cluster, 7, besides=[("ktui-sent-back", b"2")])
    cluster.append((DLQ, 0), b"k", b"no headers")
    cluster.append((DLQ, 0), b"k", os.urandom(1 << 20), connect_headers("orders", 0, 1, "X", "large"))
    cluster.append((DLQ, 0), b"k", b"v", connect_headers("gone", 0, 1, "X", "no"))
    pointer = [
        (f"__dlq.errors.{name}", value)
        for name, value in (("topic", b"orders"), ("partition", b"0"), ("offset", b"99"))
    ]
    cluster.append((DLQ, 0), None, None, pointer)
    plan = stage.plan()
    assert [
        warning.removeprefix("1 dead letter cannot be sent: ")
        for warning in plan.warnings
        if " cannot be sent: " in warning
    ] == [
        "already sent back twice, and failed again both times.",
        "no header identifies the source topic. Choose a target topic with --to.",
        "the record exceeds 1,048,576 bytes even when compressed, and ktui could not read max.message.bytes for "
        "orders.",
        "topic gone does not exist.",
        "the key or value is missing, and the original record is no longer in its topic.",
    ]
    stage.apply(plan)
    assert stage.seen == [*ALL, b"v6"]
    assert [one.headers for one in cluster.read("orders") if one.value == b"v6"] == [
        [("ktui-sent-back", b"2")]
    ]
    with pytest.raises(RequestError, match="Nothing can be sent back"):
        stage.plan()


@pytest.mark.slow
def test_dlq_send_back_is_refused_if_the_headers_name_a_protected_or_internal_topic(stage: Stage) -> None:
    stage.target = ConnectionConfig(protected_topics=("orders",))
    assert [refusal.guard for refusal in stage.plan().refusals] == [GuardName.PROTECTED]
    stage.target = ConnectionConfig()
    stage.cluster.put("__consumer_offsets", ((1,),))
    stage.cluster.append((DLQ, 0), b"k", b"v", connect_headers("__consumer_offsets", 0, 1, "X", "no"))
    assert [refusal.guard for refusal in stage.plan().refusals] == [GuardName.INTERNAL]


@pytest.mark.slow
def test_dlq_journal_tolerates_a_half_written_last_line_but_not_a_corrupt_first_line(stage: Stage) -> None:
    stage.send(first=2)
    stage.journal.write_text(stage.journal.read_text() + '{"letters":[[0,')
    stage.send(first=2)
    assert stage.seen == ALL[:4]
    stage.journal.write_text("?" + stage.journal.read_text())
    with pytest.raises(ConfigError, match="line 1 is damaged"):
        stage.plan()


@pytest.mark.slow
def test_dlq_send_back_is_refused_while_another_process_sends_from_the_same_dlq(stage: Stage) -> None:
    stage.send(first=1)
    with (
        Journal.lock(stage.journal),
        pytest.raises(RequestError, match="Another ktui process on this machine"),
    ):
        stage.send()
    assert stage.seen == ALL[:1]


@pytest.mark.parametrize(
    ("given", "message"),
    [({"causes": ("00000000",)}, "no dead letters with cause 00000000"),
     ({"only": (0, 6)}, "no matching dead letter at 0:6"),
     ({"to": "nowhere"}, "Topic nowhere does not exist"), ({"topic": "nowhere"}, "Topic nowhere does not exist")],
)  # fmt: skip
def test_dlq_send_back_fails_if_the_requested_topic_or_dead_letter_does_not_exist(
    stage: Stage, given: dict[str, Any], message: str
) -> None:
    with pytest.raises(RequestError, match=message) as caught:
        stage.plan(**given)
    assert not isinstance(caught.value, NothingToDoError)


@pytest.mark.parametrize(
    "given",
    [{"causes": ("x",)}, {"first": 0}, {"rate": 0}, {"wait_s": 3_601}, {"to": DLQ}, {"partitioner": "x"}],
)
def test_invalid_dlq_send_back_options_are_rejected(given: dict[str, Any]) -> None:
    change = SendBack(DLQ, **given)
    with pytest.raises(ConfigError):
        operation_for(change).check(change)


@pytest.mark.slow
def test_planning_a_dlq_send_back_does_not_bump_the_producer_epoch(stage: Stage) -> None:
    """Like Redpanda, the simulation raises the epoch for every InitProducerId, even with an invalid timeout."""
    assert "may be duplicated" not in " ".join(stage.plan().warnings)
    assert stage.cluster.transactions == {}


@pytest.mark.slow
def test_dlq_send_back_succeeds_on_a_server_without_transaction_support(stage: Stage) -> None:
    stage.cluster.disable(ApiKey.END_TXN)
    stage.send()
    assert stage.seen == ALL
