"""How the page of a topic says that it holds dead letters."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Final

from textual.widget import Widget

from ktui.adapters.connectors.model import Connector, ConnectorsView
from ktui.adapters.dead_letters.names import is_worth_a_look
from ktui.tui.console.state import ConsoleState
from ktui.tui.kinds.dead_letters import SCREEN
from ktui.tui.text.dead_letters import topic_words
from ktui.tui.text.sanitise import safe
from ktui.tui.views.fresh_reader import FreshReader
from ktui.widgets.text.cells import Line, Run, Tone

if TYPE_CHECKING:
    from ktui.adapters.live.connect import Cluster

PERIOD_S: Final = 60.0


def connector_of(connectors: ConnectorsView, topic: str) -> Connector | None:
    """One that writes its dead letters there."""
    return next((each for each in connectors.connectors or () if each.dead_letters == topic), None)


class DeadLetterNote:
    """The newest records are looked at only where the name gives a reason."""

    def __init__(self, state: ConsoleState, owner: Widget, changed: Callable[[], None]) -> None:
        self._state = state
        self._topic = ""
        self._writer: FreshReader[tuple[str, str | None]] = FreshReader(
            state, owner, changed, self._ask, period_s=PERIOD_S
        )

    async def _ask(self, cluster: Cluster) -> tuple[str, str | None]:
        from ktui.adapters.dead_letters.causes import (
            writer_of,
        )  # on the feed's thread: the screen does not wait

        topic = self._topic
        return topic, await writer_of(cluster.operator.admin, topic)

    def lines(self, topic: str) -> tuple[Line, ...]:
        """None for an ordinary topic."""
        words = self._words(topic)
        if words is None:
            return ()
        is_live = self._state.player is None
        way = f"   {self._state.key(SCREEN)} groups them by cause" if is_live else ""
        return ((Run(f"Contains {words}", Tone.ACCENT), Run(way, Tone.MUTED)),)

    def _words(self, topic: str) -> str | None:
        if (connector := connector_of(self._state.connectors, topic)) is not None:
            return f"dead letters from connector {safe(connector.key)}"
        if topic != self._topic:
            self._topic = topic
            self._writer.make_stale()
        if is_worth_a_look(topic) and self._state.player is None:
            self._writer.keep_fresh()
        looked_at, writer = self._writer.value or ("", None)
        return topic_words(topic, writer if looked_at == topic else None)
