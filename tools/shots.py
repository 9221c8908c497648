"""Screenshots of the main screens, taken from a real sandbox cluster: `python3 dev.py shots`."""

import asyncio
import json
import re
import tempfile
import time
from collections.abc import Callable, Iterator
from datetime import UTC
from pathlib import Path
from typing import Any, Final

from confluent_kafka import Producer
from textual.pilot import Pilot

from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.live.feed import Feed
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from ktui.adapters.sandbox.traffic import Traffic
from ktui.tui.application.app import KtuiApp
from ktui.tui.clusters.app import ClusterListState, ClustersApp
from ktui.tui.clusters.known import KnownClusters
from ktui.tui.console.settings import ConsoleSettings
from ktui.tui.profiles.config import read_config
from tests.support.clients.dead_letters import Written, spring_headers, write
from tests.support.clients.independent import Librdkafka
from tests.support.live import is_fully_loaded, target
from tests.support.network.non_kafka_servers import closed_port
from tools.shaped_traffic import HISTORY_S, shaped_traffic

FOLDER: Final = Path(__file__).parents[1] / "screenshots"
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
PARCEL_STEPS: Final = (
    (310, "label printed", "Leeds", None),
    (288, "picked up", "Leeds", "van-12"),
    (251, "sorted", "Leeds", None),
    (224, "in transit", "Leeds", "truck-3"),
    (163, "sorted", "Bristol", None),
    (141, "out for delivery", "Bristol", "van-40"),
    (97, "nobody home", "Bristol", "van-40"),
    (74, "back at depot", "Bristol", None),
    (38, "out for delivery", "Bristol", "van-41"),
    (0, "delivered", "Bristol", "van-41"),
)
"""The history of each parcel: minutes before its delivery, status, depot and vehicle."""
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
    """Add what the sample traffic lacks: a topic that uses disk space, dead-letter records and keys with a history."""
    client = Librdkafka(servers)
    client.create("images", len(IMAGES), 2)
    client.create("invoices", 1, 3)
    client.create("invoices-dlt", 1, 3)
    images = (index for index, count in enumerate(IMAGES) for _ in range(count))
    write(servers, (Written("images", index, None, bytes(500_000)) for index in images))
    write(servers, dead_letters())
    client.create("parcels", 3, 3)
    write_parcels(servers)


def write_parcels(servers: str) -> None:
    """Write the interleaved histories of 200 parcels, the last of which has just been delivered."""
    producer = Producer({"bootstrap.servers": servers, "partitioner": "murmur2_random"})
    now = time.time()
    events = [
        (now - 60 * minutes - 37.3 * (1_200 - parcel) - parcel * minutes % 5_303 / 97, parcel, fields)
        for parcel in range(1_000, 1_200)
        for minutes, *fields in PARCEL_STEPS
    ]
    for at, parcel, fields in sorted(events, key=lambda event: event[0]):
        value = json.dumps(dict(zip(("status", "depot", "vehicle"), fields, strict=True)))
        producer.produce("parcels", value, f"P{parcel}", timestamp=round(1_000 * at))
    assert producer.flush(PATIENCE_S) == 0


def dead_letters() -> Iterator[Written]:
    """Yield records for `invoices`, each followed by its dead-letter record."""
    failures = ((exception, message) for count, exception, message in FAILURES for _ in range(count))
    for offset, (exception, message) in enumerate(failures):
        order = 1_000 + offset
        value = b'{"order": %d, "amount": %d}' % (order, 100 + offset * 7)
        headers = spring_headers("invoices", 0, offset, exception, message.format(order))
        # The sample trace ends in the same root cause for every exception.
        headers = [(name, text and text.partition(b"Caused by")[0]) for name, text in headers]
        yield Written("invoices", 0, b"c40", value)
        yield Written("invoices-dlt", 0, b"c40", value, headers)


async def take_screenshots(sandbox: Sandbox) -> None:
    feed = Feed(target(sandbox.bootstrap_servers))
    app = KtuiApp(feed, ConsoleSettings(name="sandbox", connection_words=("-b", "localhost:9092")), zone=UTC)
    async with app.run_test(size=SIZE) as pilot:
        studio = Studio(app, pilot)
        await studio.until(is_fully_loaded)
        await asyncio.sleep(TRAFFIC_S + HISTORY_S)
        await healthy_shots(studio)
        await task_shots(studio)
        await outage_shots(sandbox, studio)
    feed.stop()


async def healthy_shots(studio: Studio) -> None:
    await studio.take("topics", "3", after_s=TAIL_S)
    await studio.take("tail", *command("tail orders"), showing="amount", after_s=TAIL_S)
    await studio.take("key-history", *command("tail parcels P1042"), showing="delivered", after_s=TAIL_S)
    await studio.pilot.press("ctrl+x")
    await studio.take("help", "3", "?", after_s=2 * TAIL_S)
    await studio.take("create-topic", "escape", "n")
    await studio.take("delete-topic", "escape", *command("delete orders"), showing="billing")
    await studio.pilot.press("escape")


async def outage_shots(sandbox: Sandbox, studio: Studio) -> None:
    # The broker has the only replica of a topic, so its loss ranks above the stuck group.
    victim = Librdkafka(sandbox.bootstrap_servers).topic("audit")[0].leader
    await asyncio.to_thread(sandbox.inject_fault, FaultAction.KILL, f"broker-{victim}")
    await studio.until(lambda s: (b := s.broker(victim)) is not None and b.state is BrokerState.MISSING)
    await studio.until(lambda s: s.topics.health.under_replicated > 0)
    await studio.take("overview-broker-missing", "1", after_s=TRAFFIC_S)
    await studio.take("brokers-broker-missing", "2")
    await studio.take("partitions", "4", after_s=TAIL_S)
    await studio.take("events", "7", "enter", after_s=2.0)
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


def main() -> None:
    FOLDER.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory() as folder:
        sandbox = Sandbox(SandboxSpec(SandboxMode.KRAFT, Path(folder)), print, is_guarded=True)
        traffic = Traffic(sandbox.up().bootstrap_servers, 3)
        try:
            traffic.start()
            fill(sandbox.bootstrap_servers)
            with shaped_traffic(sandbox.bootstrap_servers):
                asyncio.run(take_screenshots(sandbox))
        finally:
            traffic.stop()
            sandbox.down(deletes_data=True)


if __name__ == "__main__":
    main()
