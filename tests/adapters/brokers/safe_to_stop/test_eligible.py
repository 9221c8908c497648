from ktui.adapters.brokers.safe_to_stop.eligible import with_eligible
from ktui.adapters.brokers.safe_to_stop.judge import assess_stop
from ktui.adapters.brokers.safe_to_stop.model import ReasonKind, UnsafeReason
from tests.tui.builders import kraft, partition, topic

ROWS = [partition(0, (1, 2, 3), (1,)), partition(1, (1, 2, 3), (1,)), partition(2, (1, 2, 3), (1, 2))]
SNAPSHOT = kraft([topic("orders", ROWS)])


def blocks(nodes: tuple[int, ...] | None, *responding: int) -> tuple[UnsafeReason, ...]:
    eligible = {("orders", 0): frozenset((2,))}
    found = with_eligible(assess_stop(SNAPSHOT, nodes), eligible, responding).verdict_for(1)
    assert found is not None
    return found.blocks


def test_safe_to_stop_check_does_not_predict_an_offline_partition_if_an_elr_member_can_take_over() -> None:
    assert blocks((1,), 1, 2, 3) == (
        UnsafeReason(ReasonKind.OFFLINE, 1, (("orders", (1,)),), (2, 3)),
        UnsafeReason(ReasonKind.REFUSES_WRITES, 2, (("orders", (0, 2)),), (2, 3)),
    )


def test_safe_to_stop_check_ignores_elr_members_that_are_unresponsive_or_also_stopping() -> None:
    offline = UnsafeReason(ReasonKind.OFFLINE, 2, (("orders", (0, 1)),), (2, 3))
    assert blocks((1,), 1, 3)[0] == offline
    assert blocks((1, 2), 1, 2, 3)[0].by_topic == (("orders", (0, 1, 2)),)
