"""The screens, commands and required permissions for consumer groups."""

from collections.abc import Mapping
from dataclasses import field
from typing import Any, Final

from ktui.adapters.problems.model import ProblemKind
from ktui.frozen import frozen
from ktui.tui.actions.command import FILTER, Argument, Command, CommandLocation, HelpGroup
from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.resource_type import ResourceType
from ktui.tui.actions.screen import Screen
from ktui.tui.actions.selection import Resource, Selection, SelectionSource
from ktui.tui.screen_names import ScreenName
lazy from ktui.adapters.live.state_publisher import ClusterState
lazy from ktui.tui.actions.required_permissions import (
    CONFIGS_OF_GROUP,
    DESCRIBE_CLUSTER,
    DESCRIBE_GROUP,
    DESCRIBE_TOPIC,
    READ_TOPIC,
    SCREEN_NAMES_PERMISSION,
    DataAccess,
)
lazy from ktui.tui.views.groups import changes
lazy from ktui.tui.views.groups.group_view import GroupView
lazy from ktui.tui.views.groups.history.view import GroupHistoryView
lazy from ktui.tui.views.groups.view import GroupListView
lazy from ktui.tui.views.groups.why.view import CausesView


@frozen
class SelectedGroup(Resource):
    """The group under the cursor or shown on the current screen."""

    kind = "group"
    name: str
    record: str = field(default="", compare=False)
    """A short description of the record at which the group is stuck."""

    @property
    def values(self) -> Mapping[str, Any]:
        """Return the group name as the `group` field of a change."""
        return {"group": self.name}

    @property
    def text(self) -> str:
        """Return the group name, with the record at which it is stuck if that is known."""
        return f"{self.name}, at {self.record}" if self.record else self.name


GROUP: Final = Argument("GROUP", "a group name", about=lambda name: Selection(resource=SelectedGroup(name)))


def _diagnosis_location(view: SelectionSource) -> Location | None:
    """Return the location of the lag diagnosis for the selected group, or else the view's own target."""
    group = view.current_selection().resource_as(SelectedGroup)
    return view.location_for_command("diagnose") if group is None else Location(ScreenName.WHY, group.name)


def _group_resource(name: str, state: ClusterState) -> SelectedGroup:
    """Return the named group as a selectable resource, without checking that it exists."""
    del state
    return SelectedGroup(name)


def _has_group_data(state: ClusterState) -> bool:
    """Return whether the cluster state contains consumer group data."""
    return state.groups.revision > 0


def _read_access() -> tuple[DataAccess, ...]:
    """Return the permissions required to view groups, their lag, its causes and their history."""
    return (
        DataAccess("consumer groups", (DESCRIBE_GROUP,), "groups", ("group list", "mirror status"),
             without="the group is missing from the list", instead=DESCRIBE_CLUSTER),
        DataAccess("a group's members and lag", (DESCRIBE_GROUP, DESCRIBE_TOPIC), "lag", ("group describe",),
             without=f"{SCREEN_NAMES_PERMISSION}. Without Read on Topic, time lag is `?` until ktui has observed the "
             "partition for long enough"),
        DataAccess("group configs", (CONFIGS_OF_GROUP,), "group-configs", ("config get --group",),
             without=SCREEN_NAMES_PERMISSION),
        DataAccess("the causes of consumer lag", (DESCRIBE_GROUP, READ_TOPIC), "causes", ("group why",),
             without="the diagnosis lists what is unknown. Without Read on `__consumer_offsets`, it takes longer"),
        DataAccess("group history, from `__consumer_offsets`", (READ_TOPIC,), "past", ("group history",),
             without=SCREEN_NAMES_PERMISSION),
    )  # fmt: skip


_PROBLEMS: Final = (
    ProblemKind.GROUP_LOSING_RECORDS, ProblemKind.GROUP_STUCK, ProblemKind.GROUP_BEHIND, ProblemKind.OPEN_TRANSACTION,
)  # fmt: skip
_SELECT: Final = CommandLocation("groups", "Select a consumer group")

RESOURCE_TYPE: Final = ResourceType(
    "group",
    (
        Screen("groups", lambda: GroupListView, "6", "list consumer groups and their lag", ("groups",),
               words=("lag",), argument=FILTER, tab=("Groups",), problems=_PROBLEMS,
               is_recorded=_has_group_data,
               keywords="consumer lag, consumer groups, consumers, cg, backlog, time lag, lagging, behind, offsets, "
               "share groups, streams groups, subscribers, group state, empty groups, inactive groups, catch-up time"),
        Screen("group", lambda: GroupView, "", "show a group's offsets, lag and members",
               ("lag", "group-configs"), argument=GROUP, under="groups", is_recorded=_has_group_data,
               keywords="describe group, describe consumer group, members, committed offsets, partition assignment, "
               "coordinator, consumer offsets, current offset, lag per partition, assigned partitions, consumer host, "
               "client id"),
        Screen("why", lambda: CausesView, "", "diagnose the lag of a group by name", ("causes",),
               title="lag causes", short="lag causes", argument=GROUP, in_replay=False, under="groups", in_demo=True),
        Screen("group-history", lambda: GroupHistoryView, "", "show a group's past lag and rebalances",
               ("past",), title="group history", short="history", argument=GROUP, in_replay=False, under="groups",
               keywords="rebalances, consumer rebalance, rebalance storm, lag history, lag chart, frequent rebalances, "
               "lag over time, lag spike"),
    ),
    (
        Command("diagnose", "W", "diagnose lag", "find out why a group lags or a broker is slow", HelpGroup.MOVING,
                aliases=("diagnose",), destination=_diagnosis_location, is_remedy=True, is_local=True, in_replay=False,
                in_demo=True, where=_SELECT,
                keywords="stuck, stuck consumer, slow consumer, stalled, poison pill, hot partition, root cause, "
                "lag growing, lag increasing, falling behind, not consuming, hot key"),
        Command("reset-offsets", "R", "reset offsets", "reset the group's offsets", HelpGroup.CHANGING,
                aliases=("reset-offsets", "reset"), argument=GROUP, operation="reset-offsets",
                opens=lambda: changes.prompt_reset_offsets, is_local=True, where=_SELECT,
                keywords="set offsets, reset consumer group, rewind, skip record, shift offsets, fast forward, "
                "reprocess, reconsume, to earliest, to latest, to datetime, import offsets, reset to timestamp, "
                "change offsets, seek consumer group, skip poison pill, skip bad record, skip backlog, replay topic, "
                "restore offsets", accepts_marks=True),
        Command("delete-group", "", "delete group", "delete the group and its offsets", HelpGroup.CHANGING,
                aliases=("delete-group",), argument=GROUP, operation="delete-group", specializes="delete",
                is_local=True, where=_SELECT, keywords="delete consumer group",
                accepts_marks=True,
                opens=lambda: changes.prompt_delete_groups),
        Command("delete-offsets", "D", "delete offsets", "delete the group's offsets for one topic", HelpGroup.CHANGING,
                aliases=("delete-offsets",), operation="delete-group-offsets", is_local=True, needs_selection=True,
                where=CommandLocation("groups", "Open a consumer group and select a topic"), keywords="unsubscribe"),
    ),
    _read_access,
    page=ScreenName.GROUP,
    find_resource=_group_resource,
)  # fmt: skip
