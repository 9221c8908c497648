"""Runs commands and visits every console screen, for tests on servers that are not Apache Kafka."""

import json
import re
import subprocess
from collections.abc import Mapping
from typing import Any, Final

from ktui.adapters.live.feed import Feed
from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.screens import SCREENS
from ktui.tui.application.app import KtuiApp
from ktui.tui.console.settings import ConsoleSettings
from tests.support.live import target
from tests.support.patience import PROCESS_PATIENCE_S, patient
from tests.support.programs.terminal import ktui
from tests.tui.harness import Console

GROUP: Final = "billing"
RECORDS: Final = "c1:first\nc2:second\nc3:third\n"
SIZE: Final = (160, 45)
INVENTED_VERSION: Final = re.compile(r"(?<!Upgrade to )Kafka (?:before |newer than )?\d\.\d(?! or later)")
SCREEN_PATTERNS: Final = {
    "prefixes": r"in \d+ prefix",
    "record-counts": "Nothing to show",
    "overview": r"Controller +not reported by this server[\s\S]*Kafka-compatible",
    "brokers": r"127\.0\.0\.1:\d+ +up",
    "topics": r"orders +\d",
    "partitions": r"orders +2 +\d",
    "problems": "No problems found so far",
    "groups": f"{GROUP} +(?i:no members|no consumers)",
    "events": "No events since the console started",
    "tail": "c1 +first",
    "quorum": "Controller +not reported by this server",
    "connectors": "Pass --kafka-connect",
    "connector": "Pass --kafka-connect",
    "schemas": "No Schema Registry is configured",
    "topic": r"\d partitions +RF",
    "chart": "Messages per second: orders",
    "reassignments": "No reassignments are in progress",
    "broker": r"Broker \d +127\.0\.0\.1:\d+ +up",
    "safe-to-stop": r"Broker \d: unknown",
    "placement": r"All topics on broker \d+ +\d+ partition",
    "broker-settings": r"Broker \d configs +\d+ configs",
    "group": r"lag 3 ",
    "why": "3 records are waiting",
    "group-history": "Showing live data only",
    "acls": "No ACLs",
    "users": "There are no users",
    "quotas": "There are no quotas",
    "dlq": "are not dead letters",
}
"""What each screen shows on a server that supports it, once `RECORDS` are written and `GROUP` is at the start."""


class Shell:
    """Runs ktui commands against one address."""

    def __init__(self, address: str) -> None:
        self.address = address

    def run(self, command: str, *, stdin: str = "", code: int = 0) -> subprocess.CompletedProcess[str]:
        """Run a command, and check its exit code and that it neither crashes nor names a Kafka version."""
        done = subprocess.run(
            ktui(*command.split(), "-b", self.address),
            input=stdin,
            capture_output=True,
            text=True,
            timeout=patient(PROCESS_PATIENCE_S),
            check=False,
        )
        output = done.stdout + done.stderr
        assert done.returncode == code, output
        assert "internal error" not in output
        assert not INVENTED_VERSION.search(output), output
        return done

    def json(self, command: str, *, code: int = 0) -> Any:
        """Run a command with `--json` and return its document."""
        return json.loads(self.run(f"{command} --json", code=code).stdout)


async def visit_every_screen(address: str, broker: int, expected: Mapping[str, str]) -> dict[str, str]:
    """Open each screen of a live console, wait for its pattern, and return the text of all screens.

    `expected` overrides `SCREEN_PATTERNS`. A screen that has no pattern must show its title.
    """
    subjects: dict[str, str | int] = dict.fromkeys(("topic", "tail", "chart", "dlq"), "orders")
    subjects |= dict.fromkeys(("group", "why", "group-history"), GROUP)
    subjects |= {
        "broker": broker,
        "broker-settings": broker,
        "log-levels": broker,
        "safe-to-stop": str(broker),
    }
    subjects["placement"] = str(broker)
    subjects["connector"] = "sink"
    feed: Any = Feed(target(address))
    app = KtuiApp(feed, ConsoleSettings(name="compatible"))
    texts = {}
    try:
        async with app.run_test(size=SIZE) as pilot:
            console = Console(app, feed, pilot)
            await console.until(lambda: "OK" in console.header)
            for screen in SCREENS:
                await app.dispatch.go(Location(screen.name, subjects.get(screen.name)))
                await console.settle()
                pattern = re.compile({**SCREEN_PATTERNS, **expected}.get(screen.name, f"(?i){screen.label}"))
                await console.until(lambda pattern=pattern: bool(pattern.search(console.text)))
                texts[screen.name] = console.text
    finally:
        feed.stop()
    assert app.failure is None
    assert [name for name, text in texts.items() if INVENTED_VERSION.search(text)] == []
    return texts
