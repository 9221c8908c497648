"""The screen, send-back command and required permissions for dead-letter records."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

from ktui.frozen import frozen
from ktui.tui.actions.command_kinds import Argument, Command, HelpGroup, Where
from ktui.tui.actions.kind import Kind
from ktui.tui.actions.page_stack import Place
from ktui.tui.actions.screen import Screen
from ktui.tui.actions.selected import Shown, Thing
from ktui.tui.kinds.topics import names_from

if TYPE_CHECKING:
    from ktui.tui.actions.rights import Seen

SCREEN: Final = "dlq"


@frozen
class LettersHere(Thing):
    """The dead-letter records of the cause under the cursor, or a single one of those records."""

    kind = "dead letter"
    topic: str
    cause: str
    only: tuple[int, int] | None = None
    """The partition and offset, if a single record is selected."""
    to: str = ""
    """The probable source topic, for records whose headers do not name one."""

    @property
    def values(self) -> Mapping[str, Any]:
        """Return the topic, cause and optional single record as the fields of a change."""
        return {"topic": self.topic, "causes": (self.cause,), "only": self.only}


def _dead_letters_location(view: Shown) -> Place:
    """Return the dead-letter screen for the selected topic if it may hold dead letters, or else the topic picker."""
    from ktui.adapters.dead_letters.names import is_worth_a_look

    topic = view.current_topic()
    connectors = view.cluster_state.connectors.connectors or ()
    may_hold = topic is not None and (
        is_worth_a_look(topic) or any(connector.dead_letters == topic for connector in connectors)
    )
    return Place(SCREEN, topic if may_hold else None)


def _read_access() -> tuple[Seen, ...]:
    """Return the permissions required to view dead-letter records."""
    from ktui.tui.actions.rights import READ_TOPIC, THE_SCREEN_SAYS_IT, Seen

    return (Seen("dead letters", (READ_TOPIC,), "dead-letters", ("dlq causes",), without=THE_SCREEN_SAYS_IT),)


KIND: Final = Kind(
    "dead letter",
    (
        Screen(SCREEN, "dead_letters.view.DeadLettersView", "Q", "group dead-letter records by cause",
               ("dead-letters",), title="dead letters", short="causes", words=("dead-letters",),
               argument=Argument("[TOPIC]", names=names_from), in_replay=False,
               choice="dead_letters.choice.DeadLetterTopics", under="topics", leads=_dead_letters_location,
               keywords="dlt, dead-letter queue, dead-letter topic, failed records, error topic"),
    ),
    (
        Command("send-back", "K", "send back", "send dead letters back to the source topic", HelpGroup.CHANGING,
                words=("send-back",), operation="send-back", opens="views.dead_letters.changes.send_back",
                is_local=True, where=Where(SCREEN, "Open a dead-letter topic and select a cause"),
                keywords="redrive, requeue, replay dlq, retry dlq, reprocess dead letters"),
    ),
    _read_access,
)  # fmt: skip
