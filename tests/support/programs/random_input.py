"""A program that sends seeded random input to a live console, and fails if the console crashes.

Each action starts a line of output, so `freezes.py` can tell when the console no longer responds.

It has its own process, so that a blocked event loop can be reported, and so that random text in a path or an address
cannot reach beyond the current directory and the cluster. The console has no terminal, and nothing waits for it to
be idle, which makes an action cheap and lets actions race. A seed fixes the input, but not the timing.
"""

# ruff: noqa: T201 - the output is the log of actions

import asyncio
import json
import logging
import os
import random
import sys
from dataclasses import replace
from typing import Final, NamedTuple

from textual import events
from textual.geometry import Size
from textual.keys import key_to_character

from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.lock import WriteLock
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.live.feed import Feed
from ktui.tui.actions.commands import BY_NAME, COMMANDS
from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.screens import SCREENS
from ktui.tui.application.app import KtuiApp
from ktui.tui.console.settings import ConsoleSettings
from ktui.tui.dialogs.change_dialog import ChangeDialog
from ktui.tui.views.messages import Navigate
from ktui.widgets.forms.dialog import Dialog
from tests.support.live import target

WEIGHTS: Final = {
    "key": 38, "offered": 12, "command": 4, "submit": 8, "click": 10, "double_click": 10, "drag": 3, "wheel": 4,
    "paste": 5, "resize": 4, "change": 2,
}  # fmt: skip
KEYS: Final = (
    *sorted({key for command in COMMANDS for key in command.keys.split(",") if key}),
    *("enter", "escape", "tab", "down") * 8,
    *(
        "up",
        "home",
        "end",
        "pageup",
        "pagedown",
        "delete",
        "g",
        "G",
        "ctrl+p",
        "ctrl+p",
        "ctrl+s",
        "ctrl+e",
        "ctrl+e",
        "underscore",
        "t",
        "t",
        "ctrl+y",
    ),
)
TEXTS: Final = (
    "",
    "1",
    "-1",
    "1h",
    "a=b",
    "is:",
    "[/bold]",
    "~(",
    "two\nlines",
    "日本語🙂",
    "9" * 40,
    "x" * 900,
)
SIZES: Final = ((80, 24), (80, 24), (120, 36), (160, 45), (60, 16), (40, 12), (10, 3), (1, 1))
SPARE_SUFFIX: Final = ".spare"
"""Names the topic that is created and deleted, so that the one with records stays."""
MAX_VISIT_ACTIONS: Final = 15
PAUSES_S: Final = (0, 0, 0.005, 0.03)


class Run(NamedTuple):
    """The program's argument, as a JSON array."""

    seed: int
    actions: int
    address: str
    ports: list[int]
    topic: str
    group: str
    applies_changes: bool


class RandomUser:
    """Visits the screens in turn, and acts at random on each. Every action is printed before it is sent."""

    def __init__(self, app: KtuiApp, run: Run) -> None:
        self.app = app
        self.run = run
        self.dice = random.Random(run.seed)
        self.size = SIZES[0]
        self.screens: set[str] = set()
        self.dialogs: set[str] = set()

    async def play(self) -> None:
        screens = self.dice.sample(SCREENS, len(SCREENS))
        per_visit = min(MAX_VISIT_ACTIONS, self.run.actions // len(screens))
        await self.until(lambda: self.app.state.snapshot.topics.get(self.run.topic))
        await self.until(lambda: self.app.state.newest.brokers_loaded)  # Until then, changes are refused.
        self.press("n")  # Even a short run reaches a dialog.
        await self.until(lambda: isinstance(self.app.screen, Dialog))
        for number in range(self.run.actions):
            visit, step = divmod(number, per_visit)
            (kind,) = self.dice.choices([*WEIGHTS], [*WEIGHTS.values()])
            print(
                f"\n{number} {self.app.page_stack.here.screen} {type(self.app.screen).__name__}: {kind}",
                end=" ",
            )
            await getattr(self, kind)()
            if self.dice.random() < 0.7:  # The other actions arrive in bursts.
                await self.catch_up()
            if step == per_visit - 1:
                await self.visit(screens[visit % len(screens)])
        await self.visit(SCREENS[0])

    async def until(self, condition) -> None:
        while self.app.failure is None and not condition():  # noqa: ASYNC110
            await asyncio.sleep(0.002)
        if self.app.failure is not None:
            raise self.app.failure
        self.dialogs.update(type(screen).__name__ for screen in self.app.screen_stack[1:])

    async def catch_up(self) -> None:
        """Wait until the console has taken all input from its queues."""
        arrived = asyncio.Event()
        self.app.call_later(arrived.set)
        await self.until(lambda: arrived.is_set() and not self.app._keys)

    async def settle(self) -> None:
        """Wait until the last input has been handled too, and a dialog that it opens is shown."""
        await self.catch_up()
        await self.until(lambda: self.app._drain_task is None)

    async def visit(self, screen) -> None:
        """Close all dialogs with `escape`, which proves that the console responds, and open a screen."""
        place = Location(screen.name, self.subject(screen))
        print(f"\nvisit {screen.name}", end=" ")
        while True:
            await self.settle()
            if len(self.app.screen_stack) == 1:
                break
            self.press("escape")
        # One random key must not keep the rest of the run away from changes or live data.
        self.app.state.settings = replace(self.app.state.settings, lock=WriteLock(is_locked=False))
        if self.app.state.is_paused:
            self.app.state.toggle_pause()
        if self.size[0] < SIZES[0][0]:
            await self.resize(SIZES[0])
        self.app.post_message(Navigate(place))
        await self.catch_up()
        self.screens.add(self.app.page_stack.here.screen)

    def subject(self, screen) -> str | int | None:
        by_screen = {"broker-settings": 1, "placement": "1", "safe-to-stop": "1"}
        by_argument = {"TOPIC": self.run.topic, "GROUP": self.run.group, "ID": 1, "CONNECTOR": "sink"}
        return by_screen.get(screen.name, by_argument.get(screen.argument.value.split(" ")[0].strip("[].")))

    def press(self, *keys: str) -> None:
        print(*keys, end=" ")
        for key in keys:
            self.app.post_message(events.Key(key, key_to_character(key)))

    def point(self) -> tuple[int, int]:
        return self.dice.randrange(self.size[0]), self.dice.randrange(self.size[1])

    def mouse(self, point, *kinds) -> None:
        print(point, end=" ")
        for kind in kinds:
            self.app.post_message(kind(None, *point, 0, 0, 1, False, False, False))

    def text(self) -> str:
        return self.dice.choice((*TEXTS, *(self.run.topic, self.run.group) * 2))

    async def key(self) -> None:
        self.press(self.dice.choice(KEYS))

    async def offered(self) -> None:
        """Run a command that applies here, which a random key seldom does. In a dialog, go to the next field."""
        offered = self.app.dispatch.offered() - {screen.name for screen in SCREENS}
        position = self.dice.random()
        commands = [
            each for each in COMMANDS if each.name in offered and (each.is_local or each.opens_dialog)
        ]
        if self.app.has_dialog or not commands:
            self.press("tab")
        elif (command := commands[int(position * len(commands))]).keys:
            self.press(command.keys.split(",")[0])
        else:
            await self.command(next(iter(command.aliases), command.name))

    async def command(self, text: str = "") -> None:
        self.press("colon")
        await self.paste(
            text or f"{self.dice.choice([w for each in COMMANDS for w in each.aliases])} {self.text()}"
        )
        self.press("enter")

    async def submit(self) -> None:
        """Enter a filter, submit a form, or confirm a change."""
        text = self.text()
        if not self.app.has_dialog:
            self.press("slash")
        await self.paste(getattr(self.app.screen, "_typed_text", text))
        self.press("enter")

    async def change(self) -> None:
        """Go to the plan of a valid change, which random text seldom does, and confirm every other one."""
        command = self.dice.choice(("create", "delete"))
        confirms = self.dice.random() < 0.5
        if not self.app.has_dialog:
            await self.command(
                f"{BY_NAME[command].aliases[0]} {self.run.topic}{SPARE_SUFFIX * self.run.applies_changes}"
            )
            await self.settle()
        if not isinstance(self.app.screen, ChangeDialog):
            self.press("ctrl+s")
            await self.settle()
        if confirms and isinstance(dialog := self.app.screen, ChangeDialog):
            await self.until(lambda: dialog._planning is None or dialog._planning.done())
            await self.paste(dialog._typed_text)
            self.press("enter")

    async def paste(self, text: str | None = None) -> None:
        text = self.text() if text is None else text
        print(ascii(text[:40]), end=" ")
        self.app.post_message(events.Paste(text))

    async def click(self) -> None:
        self.mouse(self.point(), events.MouseDown, events.MouseUp)

    async def double_click(self) -> None:
        point = self.point()
        self.mouse(point, events.MouseDown, events.MouseUp)
        await asyncio.sleep(self.dice.choice(PAUSES_S))
        self.mouse(point, events.MouseDown, events.MouseUp)

    async def drag(self) -> None:
        self.mouse(self.point(), events.MouseDown)
        self.mouse(self.point(), events.MouseMove, events.MouseUp)

    async def wheel(self) -> None:
        self.mouse(self.point(), *[self.dice.choice((events.MouseScrollUp, events.MouseScrollDown))] * 3)

    async def resize(self, size: tuple[int, int] | None = None) -> None:
        self.size = self.app._driver._size = size or self.dice.choice(SIZES)
        print(self.size, end=" ")
        self.app.post_message(events.Resize(Size(*self.size), Size(*self.size)))


class ErrorLog(logging.Handler):
    """Collects the unexpected errors that the console survives."""

    def __init__(self) -> None:
        super().__init__(logging.ERROR)
        self.errors: list[str] = []

    def emit(self, record: logging.LogRecord) -> None:
        self.errors.append(self.format(record))


def confine(ports: list[int]) -> None:
    """Refuse to start programs, to connect to anything but these local ports, and to create files elsewhere."""
    home = os.path.realpath(".") + os.sep

    def is_allowed(event: str, args) -> bool:
        if event == "socket.connect":
            return args[1][0] == "127.0.0.1" and args[1][1] in ports
        if event == "socket.getaddrinfo":
            return args[0] == "127.0.0.1"
        if event == "os.mkdir" or (event == "open" and args[2] & os.O_CREAT and not isinstance(args[0], int)):
            return (os.path.realpath(os.fsdecode(args[0])) + os.sep).startswith((home, os.devnull))
        return event != "subprocess.Popen"

    def guard(event: str, args) -> None:
        if not is_allowed(event, args):
            raise PermissionError(13, "outside the test")

    sys.dont_write_bytecode = True
    sys.addaudithook(guard)


async def refuse_change(*_, **__):
    raise AdapterError("Other tests use this cluster.")


async def main(run: Run) -> None:
    """Play, and print what was reached as the last line."""
    logging.getLogger().addHandler(log := ErrorLog())
    if not run.applies_changes:
        ChangeExecutor.apply = refuse_change
    print("\nstart", end=" ")
    feed = Feed(target(run.address))
    app = KtuiApp(feed, ConsoleSettings("sandbox", backfills=True))
    app.leave = lambda code: None  # `q` must not end the run.
    user = RandomUser(app, run)
    async with app.run_test(size=user.size, notifications=True):
        await user.play()
        errors = list(log.errors)
        print("\nstop", end=" ")
    feed.stop()
    print(
        "\n"
        + json.dumps({"screens": sorted(user.screens), "dialogs": sorted(user.dialogs), "errors": errors})
    )


if __name__ == "__main__":
    given = Run(*json.loads(sys.argv[1]))
    confine(given.ports)
    asyncio.run(main(given))
