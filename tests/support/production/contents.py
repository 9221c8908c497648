"""The seeded values and headers of the catalogue's records. Nothing here needs a server."""

import json
from collections import Counter
from datetime import UTC, datetime
from functools import cache
from random import Random
from typing import Final, NamedTuple
from uuid import UUID

from tests.support.production.catalogue import IDS, Keys, TopicSpec, Values
from tests.support.production.traffic import key_of, partition_of

_STATUSES: Final = ("NEW", "PAID", "SHIPPED")
_CUSTOMERS: Final = (
    ("Amelia Clarke", "Leeds"),
    ("Jürgen Weiß", "Köln"),
    ("Zoë Lefèvre", "Orléans"),
    ("Олена Шевченко", "Київ"),
    ("佐藤 花子", "東京"),
)
_GIFT_NOTES: Final = (None, None, None, "Happy birthday 🎂")
_FAILED_SHARE: Final = 0.3
_STACK_TRACE: Final = """\
com.shop.admin.ActionFailedException: Could not refund customer {entity}
\tat com.shop.admin.RefundService.refund(RefundService.java:88)
\tat com.shop.admin.AdminController.apply(AdminController.java:41)
\tat java.base/java.lang.Thread.run(Thread.java:1474)
Caused by: java.net.SocketTimeoutException: Read timed out after {elapsed_ms} ms
\tat java.base/sun.nio.ch.NioSocketImpl.timedRead(NioSocketImpl.java:277)
\tat com.shop.payments.GatewayClient.post(GatewayClient.java:132)
\t... 3 more
"""
_ID_COUNTS: Final = {0: 30, 8: 35, 40: 15, 200: 10, 5_453: 10}
"""The percentage of the aggregates with each number of IDs. They have from 20 bytes to 60 kB."""

_compact: Final = json.JSONEncoder(separators=(",", ":"), ensure_ascii=False).encode


class Record(NamedTuple):
    topic: str
    partition: int
    timestamp_ms: int
    key: bytes
    value: bytes
    headers: dict[str, str] | None


class Contents:
    """The source of one topic's records. It remembers each entity's history, so only one thread may use it."""

    def __init__(self, topic: TopicSpec, seed: int) -> None:
        self._topic = topic
        self._random = Random(f"{seed} {topic.name} contents")
        self._event_counts = Counter[int]()

    def record(self, entity: int, at: float) -> Record:
        """Return an entity's next record. `at` is a Unix time."""
        topic = self._topic
        headers = None
        match topic.values:
            case Values.ROW:
                value = _row(topic.keys, entity)
            case Values.CLOUD_EVENT:
                value = self._order_event(entity, at)
                headers = self._event_headers()
            case Values.MULTI_LINE:
                value = self._admin_action(entity)
            case Values.MIXED_SIZE:
                value = self._aggregate()
        key = key_of(topic.keys, entity)
        return Record(topic.name, partition_of(topic, entity), int(1000 * at), key, value.encode(), headers)

    def poisoned(self, at: float) -> tuple[Record, Record]:
        """Return a valid record, which gives a consumer an offset to commit, and a truncated one with the same key."""
        valid, poison = (self.record(IDS[-1], at) for _ in range(2))
        return valid, poison._replace(value=poison.value[:100])

    def _order_event(self, entity: int, at: float) -> str:
        order, step = divmod(self._event_counts[entity], len(_STATUSES))
        self._event_counts[entity] += 1
        name, city = _CUSTOMERS[entity % len(_CUSTOMERS)]
        event = {
            "specversion": "1.0",
            "id": str(UUID(int=self._random.getrandbits(128), version=4)),
            "source": "//checkout.prod.eu-west-1/orders",
            "type": f"com.shop.checkout.Order{_STATUSES[step].title()}",
            "time": datetime.fromtimestamp(at, UTC).strftime("%Y-%m-%dT%H:%M:%SZ"),
            "datacontenttype": "application/json",
            "data": {
                "orderId": f"ord-{entity}-{order}",
                "currency": "EUR",
                "total": (entity * 37 + order * 1_013) % 9_000 / 100,
                "status": _STATUSES[step],
                "shipTo": {"name": name, "city": city},
                "giftNote": _GIFT_NOTES[(entity + order) % len(_GIFT_NOTES)],
            },
        }
        return _compact(event)

    def _event_headers(self) -> dict[str, str]:
        return {
            "content-type": "application/cloudevents+json; charset=UTF-8",
            "traceparent": f"00-{self._random.randbytes(16).hex()}-{self._random.randbytes(8).hex()}-01",
            "app-version": self._random.choice(("4.17.2", "4.18.0")),
        }

    def _admin_action(self, entity: int) -> str:
        elapsed_ms = self._random.randrange(5_000)
        if self._random.random() < _FAILED_SHARE:
            return _STACK_TRACE.format(entity=entity, elapsed_ms=elapsed_ms)
        name, _ = self._random.choice(_CUSTOMERS)
        action = {"action": "refund", "customer": {"id": entity, "name": name}, "elapsedMs": elapsed_ms}
        return json.dumps(action, indent=2, ensure_ascii=False)

    def _aggregate(self) -> str:
        (count,) = self._random.choices(list(_ID_COUNTS), list(_ID_COUNTS.values()))
        first = self._random.randrange(10**9, 2 * 10**9)
        return _compact({"count": count, "ids": list(range(first, first + count))})


@cache
def _row(keys: Keys, entity: int) -> str:
    """Return a JSON value. The topics with JSON keys are Debezium's, so they get its envelope."""
    row = {"id": entity, "status": "CONFIRMED", "amount": entity * 37 % 9_000 / 100, "region": "eu-west-1"}
    return _compact({"before": None, "after": row, "op": "u"} if keys is Keys.JSON else row)
