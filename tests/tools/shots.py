"""Screenshots of the main screens, taken from a real sandbox cluster: `python3 dev.py shots`."""

from __future__ import annotations

import asyncio
import re
import sys
import tempfile
import time
from collections.abc import Awaitable, Callable, Iterator
from datetime import UTC
from pathlib import Path
from typing import Any, Final

from textual.pilot import Pilot

from ktui._adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui._adapters.live.feed import Feed
from ktui._adapters.sandbox.cluster import Sandbox
from ktui._adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from ktui._adapters.sandbox.traffic import Traffic
from ktui._tui.application.app import KtuiApp
from ktui._tui.clusters.app import ClusterListState, ClustersApp
from ktui._tui.clusters.known import KnownClusters
from ktui._tui.console.settings import ConsoleSettings
from ktui._tui.profiles.config import read_config
from tests.support.clients.dead_letters import Written, spring_headers, write
from tests.support.clients.independent import Librdkafka
from tests.support.live import is_fully_loaded, target
from tests.support.network.non_kafka_servers import closed_port
from tests.tools.shaped_traffic import HISTORY_S, shaped_traffic

FOLDER: Final = Path(__file__).parents[2] / "screenshots"
SIZE: Final = (100, 28)
WIDE: Final = (160, 45)
PATIENCE_S: Final = 120.0
TRAFFIC_S: Final = 20.0
"""How long throughput is sampled before the first screenshot, and before that of the dead broker."""
TAIL_S: Final = 5.0
STUCK_S: Final = 85.0
"""The cluster list reports a group as stuck only after a minute without progress."""
IMAGES: Final = (60, 18, 9)
"""The number of half-megabyte records in each partition."""
FAILURES: Final = (
    (41, "java.sql.SQLTransientConnectionException", "No connection for order {} within 30000 ms"),
    (7, "java.lang.IllegalArgumentException", "Order {} has no currency"),
    (2, "com.shop.UnknownCustomerException", "Order {} belongs to a deleted customer"),
)
PROFILES: Final = """
[profiles.sandbox]
bootstrap_servers = "{servers}"

[profiles.test]
bootstrap_servers = "{nobody}"

[profiles.prod-eu]
bootstrap_servers = "{nobody}"
environment = "production"

[profiles.prod-eu.client]
"security.protocol" = "SASL_PLAINTEXT"
"sasl.mechanism" = "PLAIN"
"sasl.username" = "ops"
"sasl.password" = {{ prompt = true }}
"""


class Studio:
    """The console without a terminal, on a real cluster."""

    def __init__(self, app: KtuiApp, pilot: Pilot[None]) -> None:
        self.app = app
        self.pilot = pilot

    async def until(self, fact: Callable[[ClusterSnapshot], bool]) -> None:
        async with asyncio.timeout(PATIENCE_S):
            while not fact(self.app.state.snapshot):
                await self.pilot.pause(0.1)
        await self.pilot.pause()

    async def take(self, name: str, *keys: str, showing: str = "", after_s: float = 0.5) -> None:
        await self.pilot.press(*keys)
        await save(self.pilot, name, showing, after_s)


async def save(pilot: Pilot[Any], name: str, showing: str, after_s: float) -> None:
    """Save a screenshot `after_s` seconds after the text `showing` appears."""
    until = time.monotonic() + PATIENCE_S
    while showing not in (text := "\n".join(s.text for s in pilot.app.screen._compositor.render_strips())):
        assert time.monotonic() < until, f"{name} does not show {showing!r}:\n{text}"
        await pilot.pause(0.5)
    await pilot.pause(after_s)
    svg = re.sub(r"terminal-\d+-", "terminal-", pilot.app.export_screenshot(title="ktui"))
    svg = svg.replace("<svg ", '<svg xml:space="preserve" ', 1)  # Otherwise librsvg drops leading spaces.
    (FOLDER / f"{name}.svg").write_text(svg, encoding="utf-8")
    print(f"screenshots/{name}.svg")


def command(words: str) -> tuple[str, ...]:
    """Return the keys that type a console command."""
    return ":", *words, "enter"


def fill(servers: str) -> None:
    """Add what the sample traffic lacks: a topic that uses disk space, and dead-letter records."""
    client = Librdkafka(servers)
    client.create("images", len(IMAGES), 2)
    client.create("invoices", 1, 3)
    client.create("invoices-dlt", 1, 3)
    images = (index for index, count in enumerate(IMAGES) for _ in range(count))
    write(servers, (Written("images", index, None, bytes(500_000)) for index in images))
    write(servers, dead_letters())


def dead_letters() -> Iterator[Written]:
    """Yield records for `invoices`, each followed by its dead-letter record."""
    failures = ((exception, message) for count, exception, message in FAILURES for _ in range(count))
    for offset, (exception, message) in enumerate(failures):
        order = 1_000 + offset
        value = b'{"order": %d, "amount": %d}' % (order, 100 + offset * 7)
        headers = spring_headers("invoices", 0, offset, exception, message.format(order))
        # The sample trace ends in the same root cause for every exception.
        headers = [(name, text.partition(b"Caused by")[0]) for name, text in headers]
        yield Written("invoices", 0, b"c40", value)
        yield Written("invoices-dlt", 0, b"c40", value, headers)


async def take_screenshots(sandbox: Sandbox, work: Callable[[Studio], Awaitable[None]]) -> None:
    feed = Feed(target(sandbox.bootstrap_servers, zookeeper=sandbox.zookeeper))
    app = KtuiApp(feed, ConsoleSettings(name="sandbox", connection_words=("-b", "localhost:9092")), zone=UTC)
    async with app.run_test(size=SIZE) as pilot:
        studio = Studio(app, pilot)
        await studio.until(is_fully_loaded)
        await asyncio.sleep(TRAFFIC_S)
        await work(studio)
    feed.stop()


async def kraft_shots(sandbox: Sandbox, studio: Studio) -> None:
    await asyncio.sleep(HISTORY_S)
    await studio.take("overview", "1")
    await studio.take("brokers", "2")
    await studio.take("quorum", "9")
    await studio.take("topics", "3", after_s=TAIL_S)
    await studio.take("partitions", "4", after_s=TAIL_S)
    await studio.take("tail", *command("tail orders"), showing="amount", after_s=TAIL_S)
    await studio.take(
        "pinned-tail", *command("tail orders c42"), "_", "4", showing="matched", after_s=2 * TAIL_S
    )
    await studio.pilot.press("ctrl+x")
    await studio.take("help", "3", "?", after_s=2 * TAIL_S)
    await studio.take("create-topic", "escape", "n")
    await studio.take("delete-topic", "escape", *command("delete orders"), showing="billing")
    await studio.pilot.press("escape")
    await task_shots(studio)
    # The broker has the only replica of a topic, so its loss ranks above the stuck group.
    victim = Librdkafka(sandbox.bootstrap_servers).topic("audit")[0].leader
    await asyncio.to_thread(sandbox.inject_fault, FaultAction.KILL, f"broker-{victim}")
    await studio.until(lambda s: (b := s.broker(victim)) is not None and b.state is BrokerState.MISSING)
    await studio.until(lambda s: s.topics.health.under_replicated > 0)
    await studio.take("overview-broker-missing", "1", after_s=TRAFFIC_S)
    await studio.take("brokers-broker-missing", "2")
    await studio.take("problems", "5")
    await studio.take("events", "7", "enter", after_s=2.0)
    await studio.take("chart", "1", "c")
    await studio.take("may-it-stop-broker-missing", "2", "B", "g", showing="already down", after_s=TAIL_S)
    await all_clusters(sandbox.bootstrap_servers)


async def task_shots(studio: Studio) -> None:
    await studio.take("may-it-stop", "2", "B", showing="causes outage", after_s=2.0)
    await studio.take("broker-by-size", "2", "enter", showing="SIZE", after_s=2.0)
    await studio.take("topic-review", "3", *command("review"), showing="reviewed", after_s=2.0)
    await studio.take("hot-keys", "3", *command("topic orders"), *command("hot-keys"), showing="distinct")
    await studio.take("dead-letters", "3", *command("dlq invoices-dlt"), showing="no currency", after_s=2.0)
    search = command("tail orders,payments,stock,clicks c42")
    await studio.take("search", "1", *search, showing="amount", after_s=TAIL_S)
    await studio.take("send-again", "up", "P", showing="Resend a record", after_s=TAIL_S)
    await studio.take("groups", "escape", "ctrl+x", "6", showing="STUCK", after_s=TAIL_S)
    await studio.take("why", "g", "W", showing="stuck on one record", after_s=2.0)
    await studio.pilot.resize_terminal(*WIDE)
    await studio.take("topics-wide", "3", "g", after_s=TAIL_S)
    await studio.pilot.resize_terminal(*SIZE)


async def all_clusters(servers: str) -> None:
    """Capture the cluster list: the sandbox, an unreachable profile and a profile that needs a password."""
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder) / "config.toml"
        path.write_text(PROFILES.format(servers=servers, nobody=closed_port()))
        config = read_config(path)
    known = KnownClusters(config)
    known.apply_config(config)
    try:
        async with ClustersApp(known, ClusterListState()).run_test(size=SIZE) as pilot:
            await save(pilot, "all-clusters", "is down", STUCK_S)
    finally:
        known.stop()


async def zookeeper_shots(_: Sandbox, studio: Studio) -> None:
    await studio.take("overview-zookeeper", "1")
    await studio.take("quorum-zookeeper", "9")


SHOTS: Final = {SandboxMode.KRAFT: kraft_shots, SandboxMode.ZOOKEEPER: zookeeper_shots}


def main() -> None:
    FOLDER.mkdir(exist_ok=True)
    kinds = [SandboxMode(word) for word in sys.argv[1:]] or list(SHOTS)
    for mode in kinds:
        with tempfile.TemporaryDirectory() as folder:
            sandbox = Sandbox(SandboxSpec(mode, Path(folder)), print, is_guarded=True)
            traffic = Traffic(sandbox.up().bootstrap_servers, 3)
            try:
                traffic.start()
                fill(sandbox.bootstrap_servers)
                with shaped_traffic(sandbox.bootstrap_servers):
                    asyncio.run(_session(sandbox, mode))
            finally:
                traffic.stop()
                sandbox.down(deletes_data=True)


async def _session(sandbox: Sandbox, mode: SandboxMode) -> None:
    await take_screenshots(sandbox, lambda studio: SHOTS[mode](sandbox, studio))


if __name__ == "__main__":
    main()
