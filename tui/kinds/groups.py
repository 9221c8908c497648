"""Groups: their screens, and what can be done with one."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import field
from typing import TYPE_CHECKING, Any, Final

from ktui.adapters.problems.model import Kind as ProblemKind
from ktui.frozen import frozen
from ktui.tui.actions.command_kinds import FILTER, Argument, Command, HelpGroup
from ktui.tui.actions.kind import Kind
from ktui.tui.actions.page_stack import Place
from ktui.tui.actions.screen import Screen
from ktui.tui.actions.selected import Selection, Shown, Thing
from ktui.tui.screen_names import ScreenName

if TYPE_CHECKING:
    from ktui.adapters.live.picture import ClusterPicture
    from ktui.tui.actions.rights import Seen


@frozen
class GroupHere(Thing):
    """The group under the cursor, or the one that a screen is about."""

    kind = "group"
    name: str
    record: str = field(default="", compare=False)
    """The record at which it is stuck, in a few words."""

    @property
    def values(self) -> Mapping[str, Any]:
        return {"group": self.name}

    @property
    def text(self) -> str:
        return f"{self.name}, at {self.record}" if self.record else self.name


GROUP: Final = Argument("GROUP", "a group's name", about=lambda name: Selection(thing=GroupHere(name)))


def _why(view: Shown) -> Place | None:
    group = view.chosen().one(GroupHere)
    return view.leads("why-here") if group is None else Place(ScreenName.WHY, group.name)


def _at(name: str, picture: ClusterPicture) -> GroupHere:
    del picture
    return GroupHere(name)


def _are_recorded(picture: ClusterPicture) -> bool:
    return picture.groups.revision > 0


def _seen() -> tuple[Seen, ...]:
    from ktui.tui.actions.rights import (
        DESCRIBE_CLUSTER,
        DESCRIBE_GROUP,
        DESCRIBE_TOPIC,
        READ_TOPIC,
        THE_SCREEN_SAYS_IT,
        Seen,
    )

    return (
        Seen("groups", (DESCRIBE_GROUP,), "groups", ("group list",),
             without="the group is missing from the list", instead=DESCRIBE_CLUSTER),
        Seen("a group's members and lag", (DESCRIBE_GROUP, DESCRIBE_TOPIC), "lag", ("group describe",),
             without=f"{THE_SCREEN_SAYS_IT}; without Read on Topic the time behind is `?` until it was watched"),
        Seen("why a group is behind", (DESCRIBE_GROUP, READ_TOPIC), "causes", ("group why",),
             without="it says what is not known; without Read on `__consumer_offsets` it watches longer"),
        Seen("a group's past, from `__consumer_offsets`", (READ_TOPIC,), "past", ("group history",),
             without=THE_SCREEN_SAYS_IT),
    )  # fmt: skip


_PROBLEMS: Final = (
    ProblemKind.GROUP_LOSING_RECORDS, ProblemKind.GROUP_STUCK, ProblemKind.GROUP_BEHIND, ProblemKind.OPEN_TRANSACTION,
)  # fmt: skip
KIND: Final = Kind(
    "group",
    (
        Screen("groups", "groups.view.GroupListView", "6", "who reads, how far behind", ("groups",),
               words=("lag",), argument=FILTER, tab=("Groups", "Group"), problems=_PROBLEMS,
               is_recorded=_are_recorded),
        Screen("group", "groups.group_view.GroupView", "", "how far one group has read, its members", ("lag",),
               argument=GROUP, under="groups", is_recorded=_are_recorded),
        Screen("why", "causes.view.CausesView", "", "why a group is behind, and since when", ("causes",),
               argument=GROUP, in_replay=False, under="groups"),
        Screen("group-history", "group_history.view.GroupHistoryView", "", "lag, members and rebalances of the past",
               ("past",), title="history of a group", short="history", argument=GROUP, in_replay=False, under="groups"),
    ),
    (
        Command("why-here", "W", "why behind", "why the group here is behind, since when", HelpGroup.MOVING,
                leads=_why, helps=True, is_local=True, in_replay=False),
        Command("reset-offsets", "R", "set offsets", "of a group; shows each offset first", HelpGroup.CHANGING,
                words=("reset",), argument=GROUP, operation="reset-offsets", opens="views.groups.changes.reset",
                is_local=True),
        Command("delete-group", "", "delete group", "with its offsets; also ^d on a group", HelpGroup.CHANGING,
                words=("delete-group",), argument=GROUP, operation="delete-group", stands_for="delete",
                is_local=True),
        Command("delete-offsets", "D", "forget offsets", "of a group on the topic here", HelpGroup.CHANGING,
                operation="delete-group-offsets", is_local=True),
    ),
    _seen,
    page=ScreenName.GROUP,
    at=_at,
)  # fmt: skip
