"""Records: the screen that reads them, and what can be done with one."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

from ktui.frozen import frozen
from ktui.tui.actions.command_kinds import Argument, Command, HelpGroup
from ktui.tui.actions.kind import Kind
from ktui.tui.actions.page_stack import Place
from ktui.tui.actions.screen import Screen
from ktui.tui.actions.selected import Shown, Thing
from ktui.tui.kinds.topics import names_from
from ktui.tui.screen_names import ScreenName

if TYPE_CHECKING:
    from ktui.adapters.records.record import Record
    from ktui.tui.actions.rights import Seen


@frozen
class RecordHere(Thing):
    """The record under the cursor, or the one that is open."""

    kind = "record"
    record: Record

    @property
    def values(self) -> Mapping[str, Any]:
        return {"topic": self.record.topic}


def tail_filter(text: str) -> str:
    """One plain word behind the topic is a key; anything else is a filter as `/` takes it."""
    bare = text.strip()
    is_plain = re.fullmatch(r"[^\s=~*^!<>\"'.(:][^\s=~*^!<>\"'(]*", bare) is not None
    return f"key={bare}" if is_plain and bare != "tombstone" else bare


def _tail_of(text: str) -> Place:
    topic, _, rest = text.partition(" ")
    return Place(ScreenName.TAIL, topic, tail_filter(rest) or None)


def _starts(_: object, typed: str) -> tuple[str, ...]:
    """Examples of where a tail may begin."""
    return tuple(start for start in ("earliest", "-1000", "-1h", "latest") if start.startswith(typed))


def _tail_here(view: Shown) -> Place:
    return view.leads("tail-here") or Place(ScreenName.TAIL, view.topic_here())


def _seen() -> tuple[Seen, ...]:
    from ktui.tui.actions.rights import READ_TOPIC, THE_SCREEN_SAYS_IT, Seen

    return (Seen("records", (READ_TOPIC,), "records", ("tail",), without=THE_SCREEN_SAYS_IT),)


KIND: Final = Kind(
    "record",
    (
        Screen("tail", "tail.view.TailView", "8", "what is in a topic, for a key, now", ("records",),
               argument=Argument("[TOPIC [KEY]]", names=names_from), in_replay=False,
               choice="topics.choice.TopicChoice",
               tab=("Records", "Read"), short="records", named=_tail_of, begins_anew=True),
    ),
    (
        Command("tail-here", "t", "tail", "what is in the topic under the cursor", HelpGroup.MOVING,
                leads=_tail_here, needs_topic=True, in_replay=False),
        Command("follow", "f", "follow", "the newest records, or stand still", HelpGroup.SHOWING, is_local=True),
        Command("all-partitions", "w", "all partitions", "for an exact key; or only the one it is in",
                HelpGroup.SHOWING, is_local=True),
        Command("from", "b", "from", "earliest, latest, -100, +offset, -5m, a time", HelpGroup.SHOWING,
                words=("from",), argument=Argument("WHERE", names=_starts), is_local=True),
        Command("budget", "", "budget", "of the tail: 20, or none; < > halve, double", HelpGroup.SHOWING,
                words=("budget",), argument=Argument("MB/s"), is_local=True),
        Command("find-elsewhere", "F", "where else", "the key or trace here, in other topics",
                HelpGroup.MOVING, is_local=True, in_replay=False),
        Command("stop-reading", "ctrl+x", "stop", "a search; what it has found stays", HelpGroup.SHOWING, shown="^x",
                is_local=True, in_replay=False),
        Command("send-again", "", "send again", "P on a record: as it was, or changed", HelpGroup.CHANGING,
                operation="produce", opens="views.send_again.opening.send_again", stands_for="produce",
                is_local=True),
    ),
    seen=_seen,
)  # fmt: skip
