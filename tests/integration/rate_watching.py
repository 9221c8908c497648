"""Watches the throughput of a real cluster."""

import time
from collections.abc import Iterator, Sequence

from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.adapters.sandbox.cluster import Sandbox
from tests.support.clients.independent import wait_until
from tests.support.live import Live, target


class Watched(Live):
    """A feed that also keeps every rates snapshot."""

    def views(self, seconds: float) -> list[RatesSnapshot]:
        """Return the rates snapshots of the next `seconds` seconds."""
        return list(self.each(seconds))

    def each(self, seconds: float) -> Iterator[RatesSnapshot]:
        """Yield the rates snapshots of the next `seconds` seconds as they arrive."""
        until = time.monotonic() + seconds
        last = None
        while time.monotonic() < until:
            if self.rates is not last:
                last = self.rates
                yield last
            time.sleep(0.02)

    def sparks(self, name: str, seconds: float) -> list[float]:
        """Collect sparkline values from each snapshot as it arrives, because deleting a topic clears its history."""
        return [value for view in self.each(seconds) for value in view.spark(name, 300) if value is not None]

    def wait_for_rates(self, names: Sequence[str]) -> None:
        self.feed.set_visible_topics(names)
        wait_until(lambda: all(self.rates.per_s(name) is not None for name in names), 20, "all rates known")


def watch(cluster: Sandbox) -> Watched:
    return Watched(target(cluster.bootstrap_servers, zookeeper=cluster.zookeeper))
