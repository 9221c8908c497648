"""The commands that ktui suggests, and their one renderer. Without its cluster, a command acts on the default one.

Messages are plain strings in the public API. The renderer therefore remembers what it has written, and output code
gets the commands back from `split_commands` instead of guessing where they end.
"""

import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final, NamedTuple

from ktui.adapters.common.shell_words import join_ktui_args

CONNECT_OPTION: Final = "--kafka-connect"
_MAX_REMEMBERED: Final = 2_000
_CLUSTER_OPTIONS: ContextVar[Sequence[str]] = ContextVar("cluster_options", default=())
_rendered: dict[str, SuggestedCommand | None] = {}
_lock: Final = threading.Lock()


class SuggestedCommand(NamedTuple):
    """A ktui command. In a message it names the current cluster, so never format one at import time."""

    words: Sequence[str]
    console_command: str | None = None
    """The console command that does the same."""
    screen: str | None = None
    """The screen that offers the console command, unless all do."""

    def render(self, options: Sequence[str] | None = None) -> str:
        """Return the shell command, with these connection options or else those of the current cluster."""
        options = [*(_CLUSTER_OPTIONS.get() if options is None else options)]
        needs_workers = "connector" in self.words[:1] and CONNECT_OPTION not in self.words
        if CONNECT_OPTION in options and not needs_workers:  # Most commands would reject it.
            index = options.index(CONNECT_OPTION)
            del options[index : index + 2]
        return _remember(join_ktui_args([*self.words, *options]), self)

    def __str__(self) -> str:
        return self.render()


STATUS: Final = SuggestedCommand(("status",))


def suggest(*words: str) -> str:
    """Return the shell command with these arguments for the current cluster."""
    return SuggestedCommand(words).render()


def unbroken(command: str) -> str:
    """Return a command that takes no cluster, such as another program's, and keep it on one line."""
    return _remember(command, None)


@contextmanager
def naming_cluster(options: Sequence[str]) -> Iterator[None]:
    """Make these connection options the current cluster, in the block and in the tasks that it starts."""
    token = _CLUSTER_OPTIONS.set(options)
    try:
        yield
    finally:
        _CLUSTER_OPTIONS.reset(token)


def split_commands(message: str) -> Iterator[tuple[str, str, SuggestedCommand | None]]:
    """Yield each stretch of prose, with the text and the value of the command after it. The last has no command."""
    with _lock:
        found = {text: value for text, value in _rendered.items() if text in message}
    while starts := [(at, -len(text), text) for text in found if (at := message.find(text)) >= 0]:
        prose, text, message = message.partition(min(starts)[-1])
        yield prose, text, found[text]
    yield message, "", None


def _remember(text: str, value: SuggestedCommand | None) -> str:
    with _lock:
        earlier = _rendered.pop(text, None)
        _rendered[text] = earlier if earlier and earlier.console_command else value
        if len(_rendered) > _MAX_REMEMBERED:
            del _rendered[next(iter(_rendered))]
    return text
