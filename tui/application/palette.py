"""The palette's search providers: commands by name, synonym or description, and topics by part of their name."""

from collections.abc import AsyncIterator, Iterator
from functools import partial
from itertools import islice
from typing import Final, Protocol, cast

from textual.command import DiscoveryHit, Hit, Provider
from textual.content import Content

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.actions.search import Match, search
from ktui.tui.application.bindings import palette_entry
from ktui.tui.application.dispatch import CommandDispatcher
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.partition_name import named_partition
from ktui.tui.resources.topics import complete_topic_name, topic_location
from ktui.tui.text.sanitise import safe
from ktui.tui.themes.palettes import OWN_THEMES
from ktui.tui.views.messages import Navigate

MAX_TOPIC_RESULTS: Final = 20
MAX_TOPICS_SCANNED: Final = 20_000
"""The maximum number of topic names scanned for a substring. Prefix search has no limit."""


class HasState(Protocol):
    """An application that exposes its console state."""

    @property
    def state(self) -> ConsoleState: ...


class HasDispatch(HasState, Protocol):
    """An application that exposes its console state and command dispatcher."""

    @property
    def dispatch(self) -> CommandDispatcher: ...


class CommandProvider(Provider):
    """A palette provider that lists the commands available on this screen and searches all commands."""

    async def discover(self) -> AsyncIterator[DiscoveryHit]:
        """Yield the commands to list before the user types a query."""
        for entry in self.app.get_system_commands(self.screen):
            yield DiscoveryHit(Content(entry.title), entry.callback, text=entry.title, help=entry.help)

    async def search(self, query: str) -> AsyncIterator[Hit]:
        """Yield the commands and themes that match the query. Loose matches appear only if there is no close match."""
        host = cast("HasDispatch", self.app)
        offered = host.dispatch.offered()
        is_replay = host.state.player is not None
        found = [result for result in search(query, offered) if is_replay or not result.command.in_replay]
        has_close_match = bool(found) and found[0].match >= Match.DESCRIPTION
        for rank, (command, match) in enumerate(found):
            is_loose = match < Match.DESCRIPTION
            if is_loose and has_close_match:
                break
            entry = palette_entry(host.dispatch, command, is_offered=command.name in offered)
            # Topics score between 0 and 0.5: below close matches and above loose ones.
            score = (0 if is_loose else 1) - rank / (4 * len(found))
            yield Hit(score, Content(entry.title), entry.callback, text=entry.title, help=entry.help)
        for name in OWN_THEMES:
            if query.casefold() in (title := f"theme {name}"):
                yield Hit(
                    0.6,
                    Content(title),
                    host.dispatch.make_theme_callback(name),
                    text=title,
                    help="switch to this theme",
                )


class TopicProvider(Provider):
    """A palette provider that finds topics by name."""

    async def search(self, query: str) -> AsyncIterator[Hit]:
        """Yield a hit that opens each topic whose name contains the query, and the partition that it names."""
        snapshot = cast("HasState", self.app).state.snapshot
        if named := named_partition(query, snapshot.topics):
            name, index = named
            go = partial(self.app.post_message, Navigate(Location(ScreenName.TOPIC, name, partition=index)))
            # A topic with exactly this name comes first.
            score = 0.49 if snapshot.topics.get(query) else 0.55
            yield Hit(score, Content(safe(f"{name}-{index}")), go, text=f"{name}-{index}", help="partition")
        for rank, name in enumerate(search_topics(snapshot, query)):
            go = partial(self.app.post_message, Navigate(topic_location(name)))
            # Rank topics below the commands that also match.
            yield Hit(0.5 - rank / (2 * MAX_TOPIC_RESULTS), Content(safe(name)), go, text=name, help="topic")


def search_topics(snapshot: ClusterSnapshot, part: str) -> list[str]:
    """Return a limited number of topic names that start with `part`, followed by names that contain it."""
    if not part:
        return []
    first = islice(complete_topic_name(snapshot, part), MAX_TOPIC_RESULTS)
    return list(
        islice(dict.fromkeys((*first, *_topics_containing(snapshot, part.casefold()))), MAX_TOPIC_RESULTS)
    )


def _topics_containing(snapshot: ClusterSnapshot, part: str) -> Iterator[str]:
    """Return a limited number of topic names that contain the case-folded substring."""
    names = (topic.name for topic in islice(snapshot.topics, MAX_TOPICS_SCANNED))
    return islice((name for name in names if part in name.casefold()), MAX_TOPIC_RESULTS)
