"""The note on a topic's page that says that the topic contains dead letters."""

from collections.abc import Callable
from typing import Final

from textual.widget import Widget

from ktui.adapters.connectors.model import Connector, ConnectorsSnapshot
from ktui.adapters.dlq.names import may_be_dead_letter_topic
from ktui.tui.console.state import ConsoleState
from ktui.tui.resources.dlq import SCREEN
from ktui.tui.text.dlq import describe_dead_letter_topic
from ktui.tui.text.sanitise import safe
from ktui.tui.views.periodic_reader import PeriodicReader
from ktui.widgets.text.cells import Line, TextRun, Tone
lazy from ktui.adapters.dlq.causes import detect_dead_letter_writer
lazy from ktui.adapters.live.connect import LiveCluster

PERIOD_S: Final = 60.0


def find_dead_letter_connector(connectors: ConnectorsSnapshot, topic: str) -> Connector | None:
    """Return a connector that writes its dead letters to the topic, or None if there is none."""
    return next(
        (connector for connector in connectors.connectors or () if connector.dead_letters == topic), None
    )


class DeadLetterNote:
    """A detector that provides the note for a topic that contains dead letters.

    It reads the newest records only if the topic's name suggests a dead-letter topic.
    """

    def __init__(self, state: ConsoleState, owner: Widget, changed: Callable[[], None]) -> None:
        self._state = state
        self._topic = ""
        self._source_reader: PeriodicReader[tuple[str, str | None]] = PeriodicReader(
            state, owner, changed, self._detect_source, period_s=PERIOD_S, is_preview=True
        )

    async def _detect_source(self, cluster: LiveCluster) -> tuple[str, str | None]:
        """Return the current topic and the framework that wrote its newest dead letters, or None if there is none."""
        topic = self._topic
        return topic, await detect_dead_letter_writer(cluster.operator.admin, topic)

    def lines(self, topic: str) -> tuple[Line, ...]:
        """Return the note for a dead-letter topic, or no lines for an ordinary topic."""
        description = self._describe_contents(topic)
        if description is None:
            return ()
        is_live = self._state.player is None
        hint = f"   {self._state.key(SCREEN)} groups them by cause" if is_live else ""
        return ((TextRun(f"Contains {description}", Tone.ACCENT), TextRun(hint, Tone.MUTED)),)

    def _describe_contents(self, topic: str) -> str | None:
        """Describe the dead letters in the topic, or return None for an ordinary topic. Start a check if one is
        needed.
        """
        if (connector := find_dead_letter_connector(self._state.connectors, topic)) is not None:
            return f"dead letters from connector {safe(connector.key)}"
        if topic != self._topic:
            self._topic = topic
            self._source_reader.invalidate()
        if may_be_dead_letter_topic(topic) and self._state.player is None:
            self._source_reader.refresh_if_due()
        checked_topic, writer = self._source_reader.value or ("", None)
        return describe_dead_letter_topic(topic, writer if checked_topic == topic else None)
