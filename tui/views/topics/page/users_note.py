"""The lines on a topic's page that say who uses or owns the topic."""

from collections.abc import Callable
from functools import partial
from typing import Final

from textual.widget import Widget

from ktui.adapters.cluster.topics import Topic
from ktui.adapters.topics.users.model import TopicUsers
from ktui.adapters.topics.users.wording import gap_text, labels_by_relation
from ktui.tui.console.state import ConsoleState
from ktui.tui.text.formats import first_few
from ktui.tui.text.sanitise import safe
from ktui.tui.views.periodic_reader import PeriodicReader
from ktui.widgets.text.cells import Line, TextRun, Tone
lazy from ktui.adapters.live.connect import LiveCluster
lazy from ktui.adapters.topics.users.quick import find_topic_users

_PERIOD_S: Final = 60.0
_MAX_NAMES: Final = 3


class UsersNote:
    """A poller for the users of the displayed topic. Each topic gets its own reader, so no late result is misplaced."""

    def __init__(self, state: ConsoleState, owner: Widget, changed: Callable[[], None]) -> None:
        self._state = state
        self._create_reader = partial(PeriodicReader, state, owner, changed, period_s=_PERIOD_S)
        self._reader: PeriodicReader[TopicUsers] | None = None
        self._topic: Topic

    def reset(self) -> None:
        """Discard the result and stop the search, because a different topic is being shown."""
        if self._reader is not None:
            self._reader.cancel()
        self._reader = None

    def refresh_if_due(self, topic: Topic) -> None:
        """Start a search if one is due. A recording has no servers to query."""
        if self._state.player is not None:
            return
        if self._reader is None or self._topic.id != topic.id:
            self._reader = self._create_reader(self._search)
        self._topic = topic
        self._reader.refresh_if_due()

    def lines(self) -> tuple[Line, ...]:
        """Return a line for the users and one for the failed checks, each only if there are any."""
        found = None if self._reader is None else self._reader.value
        if found is None:
            return ()
        users = "   ".join(
            f"{relation} {first_few(labels, _MAX_NAMES)}"
            for relation, labels in labels_by_relation(found.users).items()
        )
        gaps = "; ".join(map(gap_text, found.gaps))
        runs = TextRun(safe(users)), TextRun(gaps and f"not checked: {safe(gaps)}", Tone.MUTED)
        return tuple((run,) for run in runs if run.text)

    async def _search(self, cluster: LiveCluster) -> TopicUsers:
        topic = self._topic
        snapshot = self._state.snapshot
        names = frozenset(one.name for one in snapshot.topics)
        return (await find_topic_users(cluster.pool, cluster.target, snapshot, (topic,), names))[topic.name]
