"""Topics in the palette: found by a part of their name, opened by enter."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator
from functools import partial
from itertools import islice
from typing import Final, Protocol, cast

from textual.command import Hit, Provider
from textual.content import Content

from ktui import old_names_of
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.tui.console.state import ConsoleState
from ktui.tui.kinds.topics import names_from, topic_page
from ktui.tui.text.sanitise import safe
from ktui.tui.views.messages import Go

MOST: Final = 20
SEARCHED: Final = 20_000
"""How many names are searched for a part; a prefix is found among any number."""


class HasState(Protocol):
    @property
    def state(self) -> ConsoleState: ...


class TopicsInPalette(Provider):
    async def search(self, query: str) -> AsyncIterator[Hit]:
        snapshot = cast("HasState", self.app).state.snapshot
        for rank, name in enumerate(topics_with(snapshot, query)):
            go = partial(self.app.post_message, Go(topic_page(name)))
            # Below the commands that match as well.
            yield Hit(0.5 - rank / (2 * MOST), Content(safe(name)), go, text=name, help="topic")


def topics_with(snapshot: ClusterSnapshot, part: str) -> list[str]:
    """Names that begin with the part, then those that contain it."""
    if not part:
        return []
    first = islice(names_from(snapshot, part), MOST)
    return list(islice(dict.fromkeys((*first, *_containing(snapshot, part.casefold()))), MOST))


def _containing(snapshot: ClusterSnapshot, part: str) -> Iterator[str]:
    names = (topic.name for topic in islice(snapshot.topics, SEARCHED))
    return islice((name for name in names if part in name.casefold()), MOST)


__getattr__ = old_names_of(__name__)
