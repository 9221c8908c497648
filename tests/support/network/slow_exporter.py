"""A metrics endpoint on 127.0.0.1 that takes a long time for each scrape."""

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from tests.support.network.http_server import HttpServer, QuietHandler


@contextmanager
def slow_exporter(delay_s: float, body: Callable[[], str]) -> Iterator[tuple[str, list[float]]]:
    """Yield the URL, and a list of the times at which scrapes started."""
    starts: list[float] = []

    class Handler(QuietHandler):
        def do_GET(self) -> None:
            starts.append(start := time.monotonic())
            while (
                left_s := start + delay_s - time.monotonic()
            ) > 0:  # The event's timeout ignores virtual time.
                if self.server.stopping.wait(left_s):
                    return
            self.send_response(200)
            self.end_headers()
            self.wfile.write(body().encode())

    with HttpServer(Handler) as server:
        yield f"{server.url}/metrics", starts
