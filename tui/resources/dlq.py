"""The screen, send-back command and required permissions for dead-letter records."""

from collections.abc import Mapping
from typing import Any, Final

from ktui.frozen import frozen
from ktui.tui.actions.command import Argument, Command, CommandLocation, HelpGroup
from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.resource_type import ResourceType
from ktui.tui.actions.screen import Screen
from ktui.tui.actions.selection import Resource, SelectionSource
from ktui.tui.resources.topics import complete_topic_name
lazy from ktui.adapters.dlq.names import may_be_dead_letter_topic
lazy from ktui.tui.actions.required_permissions import READ_TOPIC, SCREEN_NAMES_PERMISSION, DataAccess
lazy from ktui.tui.views.dlq import changes
lazy from ktui.tui.views.dlq.choice import DeadLetterTopics
lazy from ktui.tui.views.dlq.view import DeadLettersView

SCREEN: Final = "dlq"


@frozen
class SelectedDeadLetters(Resource):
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


def _dead_letters_location(view: SelectionSource) -> Location:
    """Return the dead-letter screen for the selected topic if it may hold dead letters, or else the topic picker."""
    topic = view.current_topic()
    connectors = view.cluster_state.connectors.connectors or ()
    may_hold = topic is not None and (
        may_be_dead_letter_topic(topic) or any(connector.dead_letters == topic for connector in connectors)
    )
    return Location(SCREEN, topic if may_hold else None)


def _read_access() -> tuple[DataAccess, ...]:
    """Return the permissions required to view dead-letter records."""
    return (
        DataAccess(
            "dead letters", (READ_TOPIC,), "dead-letters", ("dlq causes",), without=SCREEN_NAMES_PERMISSION
        ),
    )


RESOURCE_TYPE: Final = ResourceType(
    "dead letter",
    (
        Screen(SCREEN, lambda: DeadLettersView, "Q", "group dead-letter records by cause",
               ("dead-letters",), title="dead letters", short="causes", words=("dead-letters",),
               argument=Argument("[TOPIC]", names=complete_topic_name), in_replay=False,
               choice=lambda: DeadLetterTopics, under="topics", leads=_dead_letters_location,
               keywords="dlt, dead-letter queue, dead-letter topic, failed records, error topic, inspect dlq"),
    ),
    (
        Command("send-back", "K", "send back", "send dead letters back to the source topic", HelpGroup.CHANGING,
                aliases=("send-back",), operation="send-back", opens=lambda: changes.send_back,
                is_local=True, where=CommandLocation(SCREEN, "Open a dead-letter topic and select a cause"),
                keywords="redrive, requeue, replay dlq, retry dlq, reprocess dead letters, retry failed records, "
                "reprocess dlq, replay dead letters", accepts_marks=True),
    ),
    _read_access,
)  # fmt: skip
