"""The history of one order in the envelopes that producers use most."""

import json
from collections.abc import Callable
from typing import Any
from uuid import NAMESPACE_URL, uuid5

from ktui.adapters.records.record import Record
from tests.tui.scripted_tail import record

KEY = b"ord-51008"
STATES = ("NEW", "PAID", "SHIPPED")


def flat(step: int) -> dict[str, Any]:
    return {
        "orderId": KEY.decode(),
        "eventId": str(uuid5(NAMESPACE_URL, str(step))),
        "updatedAt": f"2027-01-09T18:07:2{step}Z",
        "currency": "EUR",
        "total": 8.5,
        "status": STATES[step],
    }


def cloud_event(step: int) -> dict[str, Any]:
    return {
        "specversion": "1.0",
        "id": flat(step)["eventId"],
        "source": "//checkout.prod.eu-west-1/orders",
        "type": f"com.shop.checkout.Order{STATES[step].title()}",
        "time": flat(step)["updatedAt"],
        "datacontenttype": "application/json",
        "data": {"orderId": KEY.decode(), "currency": "EUR", "total": 8.5, "status": STATES[step]},
    }


def debezium(step: int) -> dict[str, Any]:
    def row(number: int) -> dict[str, Any]:
        return {"id": 51008, "customer": "Ada", "total": 8.5, "status": STATES[number]}

    lsn = 24_023_128 + 300 * step
    source = {
        "version": "3.0.8.Final",
        "connector": "postgresql",
        "ts_ms": 1_798_000_000_000 + step,
        "sequence": f'["{lsn - 300}","{lsn}"]',
        "table": "orders",
        "txId": 555 + step,
        "lsn": lsn,
        "xmin": None,
    }
    return {
        "before": row(step - 1) if step else None,
        "after": row(step),
        "source": source,
        "op": "u" if step else "c",
        "ts_ms": 1_798_000_000_400 + step,
    }


def nested(step: int) -> dict[str, Any]:
    meta = {"producer": "checkout", "event_id": flat(step)["eventId"], "at": 1_798_000_000_000 + step}
    return {"meta": meta, "body": {"order": {"total": 8.5, "progress": {"status": STATES[step]}}}}


def history(envelope: Callable[[int], object]) -> list[Record]:
    return [record(970 + step, KEY, json.dumps(envelope(step)).encode()) for step in range(len(STATES))]
