"""Group events, built from generations and lag periods."""

from dataclasses import replace

from ktui.adapters.groups.history.events import GroupEventKind, group_events, members_at
from ktui.adapters.groups.history.lag import GroupHistory, LagPeriod, LagPoint
from ktui.adapters.groups.history.model import Generation, GroupLog
from ktui.adapters.groups.model import GroupType, Member

ONE, TWO = (Member(f"m-{name}", None, name, "10.0.0.7", None) for name in ("one", "two"))
GENERATIONS = (
    Generation(10, 0, ()),
    Generation(20, 1, (ONE,)),
    Generation(40, 2, (ONE, TWO)),
    Generation(60, 3, (TWO,)),
    Generation(80, 3, (), is_deleted=True),
)


def test_group_history_includes_membership_changes_and_periods_of_lag() -> None:
    behind = LagPeriod(50, 70, LagPoint(60, {("t", 0): 7}, is_behind=True), was_so_before=False)
    past = GroupLog("g", generations=GENERATIONS, whole_from=0, read_at=100)
    events = group_events(GroupHistory(past, 0, behind=(behind,)))
    assert [(event.at_ms, event.kind, event.members) for event in events] == [
        (10, GroupEventKind.CREATED, None),
        (20, GroupEventKind.REBALANCED, 1),
        (40, GroupEventKind.REBALANCED, 2),
        (50, GroupEventKind.FELL_BEHIND, None),
        (60, GroupEventKind.REBALANCED, 1),
        (70, GroupEventKind.CAUGHT_UP, None),
        (80, GroupEventKind.DELETED, None),
    ]
    assert [(event.joined, event.left) for event in events[1:5]] == [
        ((ONE,), ()), ((TWO,), ()), ((), ()), ((), (ONE,)),
    ]  # fmt: skip
    assert events[3].lag == 7


def test_group_history_lists_only_the_events_after_the_requested_start_time() -> None:
    past = GroupLog("g", generations=GENERATIONS, whole_from=0, read_at=100)
    assert [event.at_ms for event in group_events(GroupHistory(past, 50))] == [60, 80]
    assert group_events(GroupHistory(past, 50))[0].left == (ONE,)
    assert [members_at(GENERATIONS, at) for at in (5, 45, 90)] == [None, 2, 0]


def test_static_member_restarts_and_protocol_changes_are_not_reported_as_rebalances() -> None:
    again = replace(ONE, id="m-one-again")
    generations = (
        *GENERATIONS[:2],
        Generation(30, 1, (again,)),
        Generation(40, 2, (again,), new_type=GroupType.CONSUMER),
        Generation(50, 2, (), is_deleted=True),
        Generation(60, 2, (TWO,)),
    )
    past = GroupLog("g", generations=generations, whole_from=0, read_at=100)
    events = group_events(GroupHistory(past, 0))
    assert [event.kind for event in events] == [
        GroupEventKind.CREATED, GroupEventKind.REBALANCED, GroupEventKind.RESTARTED,
        GroupEventKind.CHANGED_TYPE, GroupEventKind.DELETED,
        GroupEventKind.REBALANCED,
    ]  # fmt: skip
    assert (events[2].left, events[2].joined) == ((ONE,), (again,))
