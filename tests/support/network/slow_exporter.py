"""A metrics endpoint on 127.0.0.1 that takes a long time for each scrape."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


@contextmanager
def slow_exporter(delay_s: float, body: Callable[[], str]) -> Iterator[tuple[str, list[float]]]:
    """Yield the URL, and a list of the times at which scrapes started."""
    starts: list[float] = []

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            starts.append(time.monotonic())
            time.sleep(delay_s)
            self.send_response(200)
            self.end_headers()
            self.wfile.write(body().encode())

        def log_message(self, format: str, *arguments: object) -> None:
            """Print nothing."""

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_address[1]}/metrics", starts
        finally:
            server.shutdown()
