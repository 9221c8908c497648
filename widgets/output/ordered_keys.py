"""Deliver keys and clicks one at a time, each after the previous one has been fully handled.

Textual passes a letter to the focused widget immediately, but runs a binding only after the key has bubbled up
through several queues. When keys arrive together, the later ones would reach the previously focused widget. A
screen that is still being composed has no focus at all, so keys sent to it are lost. Likewise, the second click
of a double-click would reach a widget that the first is closing.
"""

import asyncio
import contextlib
from collections import deque
from typing import Final

from textual import events
from textual.app import App
from textual.command import CommandPalette
from textual.keys import key_to_character
from textual.message_pump import MessagePump

from ktui.widgets.output.pointer import AimedEvent, PointerEvent, PointerGuard

InputEvent = events.Key | events.Paste
POLL_INTERVAL_S: Final = 0.02
SETTLE_DELAY_S: Final = 0.05
"""The time to wait for another key before checking that the last was handled, so that its effect is drawn first."""
QUIET_ROUNDS: Final = 2
"""The number of idle passes required. A message queued behind our probe is only seen in the next pass."""
MAX_ROUNDS: Final = 12
"""The maximum number of passes. This is more than any key needs, and stops background messages from blocking keys."""
NEW_LINE: Final = "ctrl+j"
"""The key that enter arrives as if it was pressed before the terminal entered raw mode."""
IMMEDIATE_KEYS: Final = frozenset({"ctrl+c"})
"""The keys that are never queued."""
LIVENESS_INTERVAL_S: Final = 0.5
"""The interval between checks that a widget is still running while waiting for its queue."""


class OrderedKeysApp[Result](App[Result]):
    """An app that queues each key until the previous one has been fully handled.

    Text typed after a key that opens an input therefore always reaches that input.
    """

    def __init__(self, *, ansi_color: bool | None = None) -> None:
        super().__init__(ansi_color=ansi_color)
        self._keys: deque[InputEvent | AimedEvent] = deque()
        self._pointer = PointerGuard(self.CLICK_CHAIN_TIME_THRESHOLD)
        self._drain_task: asyncio.Task[None] | None = None
        self._key_queued = asyncio.Event()
        self._was_text = False
        self.inputs = 0
        """The number of keys, pastes and clicks received."""

    @property
    def has_waiting_keys(self) -> bool:
        """Return whether any keys or pastes are queued."""
        return any(isinstance(event, InputEvent) for event in self._keys)

    @property
    def _has_typed_ahead(self) -> bool:
        """Return whether the next input is a character, which will outdate a preview of the text so far."""
        return bool(self._keys) and isinstance(self._keys[0], events.Key) and self._keys[0].is_printable

    @property
    def is_handling_input(self) -> bool:
        """Return whether the effect of the last key or click may not be on the screen yet."""
        return self._drain_task is not None

    def discard_queued_text(self) -> bool:
        """Discard the queued text and return True, or return False if a non-printable key is queued.

        Nothing is discarded in the second case.
        """
        if any(isinstance(event, events.Key) and not event.is_printable for event in self._keys):
            return False
        self._keys.clear()
        return True

    def requeue_key(self, event: events.Key) -> None:
        """Put a key at the front of the queue, because it was meant for the screen below."""
        self._keys.appendleft(events.Key(event.key, event.character))
        self._key_queued.set()
        if self._drain_task is None:
            self._drain_task = asyncio.create_task(self._drain_key_queue(), name="keys in order")

    def holds_keys(self) -> bool:
        """Return whether to hold keys back for a screen that is about to open. Subclasses override this."""
        return False

    async def on_event(self, event: events.Event) -> None:
        """Queue a key, paste or click if earlier input is still being handled, and dispatch other events normally."""
        if isinstance(event, events.Key) and event.key == NEW_LINE:
            event = events.Key("enter", "\r")
        if isinstance(event, InputEvent | events.MouseDown) and not event.is_forwarded:
            self.inputs += 1
        if isinstance(event, InputEvent) and _should_queue(event):
            await self._dispatch_in_order(event)
        elif isinstance(event, PointerEvent) and not event.is_forwarded:
            aimed = AimedEvent(event, None if self._is_screen_opening() else self.screen)
            if not isinstance(event, events.MouseMove):
                await self._dispatch_in_order(aimed)
            elif event.button and self._drain_task is not None:
                self._queue_drag(aimed)
            else:
                await self._dispatch_input(aimed)
        else:
            await super().on_event(event)

    async def _check_bindings(self, key: str, priority: bool = False) -> bool:
        """Skip the bindings for text that an input takes. Textual would copy and filter them all to find none."""
        return not (priority and self._is_text(key)) and await super()._check_bindings(key, priority)

    def _is_text(self, key: str) -> bool:
        focused = self.focused if self.screen_stack else None
        return focused is not None and focused.check_consume_key(key, key_to_character(key))

    def _queue_drag(self, move: AimedEvent) -> None:
        """Queue a drag behind its press. Only the newest position is kept, so that dragging builds no backlog."""
        last = self._keys[-1] if self._keys else None
        if isinstance(last, AimedEvent) and isinstance(last.event, events.MouseMove):
            self._keys.pop()
        self._keys.append(move)
        self._key_queued.set()

    async def _dispatch_in_order(self, event: InputEvent | AimedEvent) -> None:
        """Dispatch input now, or queue it if earlier input is still being handled."""
        must_wait = (
            self._drain_task is not None or self._is_screen_opening() or self._must_wait_for_palette(event)
        )
        if self._drain_task is None:
            self._drain_task = asyncio.create_task(self._drain_key_queue(), name="keys in order")
        if must_wait:
            self._keys.append(event)
            self._key_queued.set()
        else:
            await self._dispatch_input(event)

    async def _dispatch_input(self, event: InputEvent | AimedEvent) -> None:
        """Pass input to Textual's normal event handling, unless it is a mouse event whose target has closed."""
        self._was_text = isinstance(event, events.Key) and self._is_text(event.key)
        if not isinstance(event, AimedEvent):
            await super().on_event(event)
        elif self.screen_stack and self._pointer.admits(event, self.screen):
            await super().on_event(event.event)

    async def _drain_key_queue(self) -> None:
        """Dispatch queued keys one by one, waiting for each to be handled, until none are left."""
        try:
            while True:
                await self._wait_for_next_key()
                await self._wait_until_key_handled()
                if not self._keys:
                    return
                self.call_later(self._dispatch_input, self._keys.popleft())
        finally:
            self._drain_task = None

    async def _wait_for_next_key(self) -> None:
        """Wait briefly for another key to arrive, unless one is already queued."""
        if not self._keys:
            self._key_queued.clear()
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(self._key_queued.wait(), SETTLE_DELAY_S)

    async def _wait_until_key_handled(self) -> None:
        """Wait until the last key's messages are processed and the screen is ready for the next key."""
        await self._settle()
        while self.is_running and (
            self._is_screen_opening() or (self._keys and self._must_wait_for_palette(self._keys[0]))
        ):
            await asyncio.sleep(POLL_INTERVAL_S)
            await self._settle()

    def _is_screen_opening(self) -> bool:
        """Return whether a screen is about to open or is not yet mounted."""
        return self.holds_keys() or not (self.screen_stack and self.screen.is_mounted)

    def _must_wait_for_palette(self, event: InputEvent | AimedEvent) -> bool:
        """Return whether this key must wait for the command palette to finish searching.

        Otherwise the key would select a result of the previous query.
        """
        if not isinstance(self.screen, CommandPalette) or not isinstance(event, events.Key):
            return False
        is_selection_key = not event.is_printable and event.key != "escape"
        return is_selection_key and any(
            worker.node is self.screen and not worker.is_finished for worker in self.workers
        )

    async def _settle(self) -> None:
        """Wait until no messages are in flight between the focused or clicked widget and the app."""
        await _wait_for_queue(self)
        # Text opens nothing, so one idle pass is enough once the user has paused.
        quiet = int(self._was_text and not self._keys)
        before = self._input_ancestry()
        for _ in range(MAX_ROUNDS):
            if quiet == QUIET_ROUNDS or not self.is_running:
                return
            for pump in before:
                await _wait_for_queue(pump)
            chain = self._input_ancestry()
            is_quiet = chain == before and not any(pump.message_queue_size for pump in chain)
            quiet = quiet + 1 if is_quiet else 0
            before = chain

    def _input_ancestry(self) -> list[MessagePump]:
        """Return the clicked widget, the focused widget (or the screen) and their ancestors, innermost first."""
        if not self.screen_stack:
            return []
        focused = (self.focused or self.screen).ancestors_with_self
        pressed = self._pointer.pressed
        clicked = pressed.ancestors_with_self if pressed is not None and pressed.is_attached else []
        return [*(node for node in clicked if node not in focused), *focused]


def _should_queue(event: InputEvent) -> bool:
    """Return whether an event is subject to ordering: it is neither forwarded nor an immediate key."""
    return not (event.is_forwarded or (isinstance(event, events.Key) and event.key in IMMEDIATE_KEYS))


def _set_event(event: asyncio.Event) -> None:
    """Set an event. Textual remembers a function's signature, but inspects a bound method's on every call."""
    event.set()


async def _wait_for_queue(pump: MessagePump) -> None:
    """Wait until a message pump has handled the messages now in its queue, or has stopped."""
    done = asyncio.Event()
    if not pump.call_later(_set_event, done):
        return
    while pump.is_running and not done.is_set():
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(done.wait(), LIVENESS_INTERVAL_S)
