"""Records: the screen that reads them, and what can be done with one."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

from ktui.frozen import frozen
from ktui.tui.actions.command_kinds import Command, HelpGroup
from ktui.tui.actions.kind import Kind
from ktui.tui.actions.screen import Screen
from ktui.tui.actions.selected import Thing
from ktui.tui.kinds.topics import TAIL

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


def _seen() -> tuple[Seen, ...]:
    from ktui.tui.actions.rights import READ_TOPIC, THE_SCREEN_SAYS_IT, Seen

    return (Seen("records", (READ_TOPIC,), "records", ("tail",), without=THE_SCREEN_SAYS_IT),)


KIND: Final = Kind(
    "record",
    (
        Screen("tail", "tail.view.TailView", "8", "what is in a topic, for a key, now", ("records",),
               argument=TAIL, in_replay=False, choice="tail.choice.TopicChoice", tab=("Records", "Read"),
               short="records"),
    ),
    (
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
