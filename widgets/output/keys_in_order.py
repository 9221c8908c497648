"""One key at a time: the next is given when all that the one before set off is done, however long that takes.

Textual gives a letter to the focused widget at once, but a binding only when the key has bubbled up through
several queues. Of keys that arrive together the later ones would reach what had the focus before. A screen that is
still being put together has no focus at all, and what it gets meanwhile is lost.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections import deque
from typing import Final, TypeVar

from textual import events
from textual.app import App
from textual.command import CommandPalette
from textual.message_pump import MessagePump

Result = TypeVar("Result")
Typed = events.Key | events.Paste
LOOK_S: Final = 0.02
ALONE_S: Final = 0.05
"""After a key we wait this long, or for the next key, before we check that it is handled: its answer is drawn first."""
QUIET_ROUNDS: Final = 2
"""A message put into a queue behind the asker is only seen in the next round."""
MOST_ROUNDS: Final = 12
"""More hand-overs than any key needs: what else is always under way does not keep keys waiting."""
NEW_LINE: Final = "ctrl+j"
"""As which enter comes that was pressed before the terminal gave keys as they are."""
AT_ONCE: Final = frozenset({"ctrl+c"})
ALIVE_S: Final = 0.5
"""How often is looked whether a widget still is there that has not caught up."""


class KeysInOrder(App[Result]):
    """Letters typed behind a key that opens an input always come to that input."""

    def __init__(self, *, ansi_color: bool | None = None) -> None:
        super().__init__(ansi_color=ansi_color)
        self._keys: deque[Typed] = deque()
        self._following: asyncio.Task[None] | None = None
        self._has_more = asyncio.Event()
        self.inputs = 0
        """This many keys, pastes and clicks came."""

    @property
    def has_waiting_keys(self) -> bool:
        return bool(self._keys)

    def forget_text(self) -> bool:
        """Drop the letters that wait; False, and nothing is dropped, where a key among them would do more."""
        if any(isinstance(one, events.Key) and not one.is_printable for one in self._keys):
            return False
        self._keys.clear()
        return True

    def give_back(self, event: events.Key) -> None:
        """It was meant for what is below: the next to be given, before all that wait."""
        self._keys.appendleft(events.Key(event.key, event.character))
        self._has_more.set()
        if self._following is None:
            self._following = asyncio.create_task(self._follow(), name="keys in order")

    def holds_keys(self) -> bool:
        """Whether something is about to open that the next keys are meant for."""
        return False

    async def on_event(self, event: events.Event) -> None:
        if isinstance(event, events.Key) and event.key == NEW_LINE:
            event = events.Key("enter", "\r")
        if isinstance(event, Typed | events.MouseDown) and not event.is_forwarded:
            self.inputs += 1
        if isinstance(event, Typed) and _is_new(event):
            must_wait = self._following is not None or self._is_opening() or self._is_searching(event)
            if must_wait:
                self._keys.append(event)
                self._has_more.set()
            if self._following is None:
                self._following = asyncio.create_task(self._follow(), name="keys in order")
            if must_wait:
                return
        await super().on_event(event)

    async def _give(self, event: Typed) -> None:
        await super().on_event(event)

    async def _follow(self) -> None:
        """Runs while keys are waiting or the last one is not done with."""
        try:
            while True:
                await self._is_followed_or_alone()
                await self._is_done_with_key()
                if not self._keys:
                    return
                self.call_later(self._give, self._keys.popleft())
        finally:
            self._following = None

    async def _is_followed_or_alone(self) -> None:
        if not self._keys:
            self._has_more.clear()
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(self._has_more.wait(), ALONE_S)

    async def _is_done_with_key(self) -> None:
        await self._settle()
        while self.is_running and (self._is_opening() or (self._keys and self._is_searching(self._keys[0]))):
            await asyncio.sleep(LOOK_S)
            await self._settle()

    def _is_opening(self) -> bool:
        return self.holds_keys() or not (self.screen_stack and self.screen.is_mounted)

    def _is_searching(self, event: Typed) -> bool:
        """Whether the palette has not found yet what this key chooses from: it would run what an earlier text found."""
        if not isinstance(self.screen, CommandPalette) or not isinstance(event, events.Key):
            return False
        chooses = not event.is_printable and event.key != "escape"
        return chooses and any(
            worker.node is self.screen and not worker.is_finished for worker in self.workers
        )

    async def _settle(self) -> None:
        """Wait until nothing is on its way between the focused widget and the application."""
        await _caught_up(self)
        quiet, before = 0, self._chain()
        for _ in range(MOST_ROUNDS):
            if quiet == QUIET_ROUNDS or not self.is_running:
                return
            for pump in before:
                await _caught_up(pump)
            chain = self._chain()
            is_quiet = chain == before and not any(pump.message_queue_size for pump in chain)
            quiet, before = (quiet + 1 if is_quiet else 0), chain

    def _chain(self) -> list[MessagePump]:
        """From the focused widget up."""
        if not self.screen_stack:
            return []
        return [*(self.focused or self.screen).ancestors_with_self]


def _is_new(event: Typed) -> bool:
    """Neither bubbling up, nor one that need not wait."""
    return not (event.is_forwarded or (isinstance(event, events.Key) and event.key in AT_ONCE))


async def _caught_up(pump: MessagePump) -> None:
    """Wait until it has handled what is in its queue now, or has ended."""
    done = asyncio.Event()
    if not pump.call_later(done.set):
        return
    while pump.is_running and not done.is_set():
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(done.wait(), ALIVE_S)
