"""Produces records of every kind."""

from ktui.adapters.sandbox.cluster import Sandbox
from tests.support.tails import CODECS, Sent, TrackingProducer


def write_varied_records(cluster: Sandbox, name: str, count: int = 300) -> list[Sent]:
    """Write records with each codec, with headers and with null, empty and binary keys and values."""
    sent: list[Sent] = []
    for codec in CODECS:
        pen = TrackingProducer(cluster.bootstrap_servers, name, **{"compression.type": codec})
        for number in range(count):
            key = None if number % 7 == 0 else b"" if number % 11 == 0 else b"key-%d" % (number % 50)
            value = None if number % 5 == 0 else b"" if number % 13 == 0 else bytes([number % 256]) * number
            headers: list[tuple[str, bytes | None]] = [
                ("trace", b"%d" % number),
                ("trace", None),
                ("ü", b"\xff"),
            ]
            pen.write(key, value, headers[: number % 4])
        pen.flush()
        sent += pen.sent
    return sent
