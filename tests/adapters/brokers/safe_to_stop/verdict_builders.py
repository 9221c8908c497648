"""Builds the inputs of safe-to-stop verdicts."""

from collections.abc import Sequence

from ktui.adapters.brokers.safe_to_stop.judge import assess_stop
from ktui.adapters.brokers.safe_to_stop.model import StopVerdict
from ktui.adapters.cluster.model import ClusterSnapshot, Quorum, QuorumReplica
from ktui.adapters.cluster.topics import Topic, TopicSettings
from tests.tui.builders import partition, topic

YES = ("yes",)


def orders(
    replicas: Sequence[int],
    isr: Sequence[int],
    minimum: int | None,
    *,
    strict: bool = False,
    **fields: object,
) -> Topic:
    settings = TopicSettings(min_isr=minimum, is_min_isr_strict=strict)
    return topic("orders", [partition(0, replicas, isr)], settings=settings, **fields)


def verdict(snapshot: ClusterSnapshot, node: int = 1, **options: object) -> StopVerdict:
    found = assess_stop(snapshot, **options).verdict_for(node)  # type: ignore[arg-type]
    assert found is not None
    return found


def reason_summary(found: StopVerdict) -> tuple[str, ...]:
    """Summarize a verdict's reasons in the form `block offline 2`, including the nodes that it waits for."""
    reasons = [("outage" if reason.is_unavoidable else "block", reason) for reason in found.blocks]
    reasons += [("accepted", reason) for reason in found.warnings]
    return tuple(" ".join((how, reason.kind, *map(str, reason.waits_for))) for how, reason in reasons) or YES


def voters(*ages: float, leader: int = 101) -> Quorum:
    ids = range(101, 101 + len(ages))
    return Quorum(
        leader, 7, 500, tuple(QuorumReplica(i, 500, 0, age) for i, age in zip(ids, ages, strict=True)), ()
    )
