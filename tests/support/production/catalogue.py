"""The topics and consumer groups of an ordinary production cluster. This is only data, and needs no servers."""

from dataclasses import dataclass, replace
from enum import Enum, auto
from typing import Final


class Keys(Enum):
    STRING = auto()
    NUMBER = auto()
    """Eight bytes, as Java's LongSerializer writes them."""
    JSON = auto()
    AVRO = auto()
    """A record with one long, in Confluent's wire format."""


class Values(Enum):
    ROW = auto()
    """One line of JSON, of about 100 bytes."""
    CLOUD_EVENT = auto()
    """An order event with headers and non-ASCII text. The status of each key changes with every record."""
    MULTI_LINE = auto()
    """Indented JSON, or a stack trace."""
    MIXED_SIZE = auto()
    """Mostly small, but sometimes 60 kB. Only for a compacted topic, which keeps the disk usage bounded."""


class Variant(Enum):
    ORDINARY = auto()
    """One group is stuck on a poison record, and another falls further and further behind."""
    HEALTHY = auto()
    """The same traffic, but every running consumer keeps up, so any warning is a false alarm."""
    IDLE = auto()
    """Healthy, with only the first records. The scheduled job runs once."""


class Behaviour(Enum):
    LIVE = auto()
    SLOW = auto()
    """Has members, which consume only `SLOW_SHARE` of the traffic."""
    SCHEDULED = auto()
    """Catches up once in `SCHEDULE_S`, and has no members in between."""
    ABANDONED = auto()
    STUCK = auto()
    """Stops at a record that is not JSON, but stays in the group and commits on its other partitions."""


@dataclass(frozen=True)
class TopicSpec:
    name: str
    partitions: int = 1
    per_s: float = 0.0
    """The mean rate. Records arrive at random, unless they come in bursts."""
    keys: Keys = Keys.STRING
    burst_every_s: float | None = None
    is_transactional: bool = False
    """Whether each burst is a transaction, whose markers take offsets too."""
    hot_share: float = 0.0
    """The share of the records that have `HOT_ID` as their key, and therefore go to one partition."""
    is_compacted: bool = False
    values: Values = Values.ROW
    is_batched: bool = True
    """If false, its producer sends one record per batch."""


@dataclass(frozen=True)
class GroupSpec:
    name: str
    topic: TopicSpec
    behaviour: Behaviour
    members: int = 1


IDS: Final = range(1000, 1200)
"""The entities that the keys identify."""
HOT_ID: Final = IDS[0]
SLOW_SHARE: Final = 0.4
SCHEDULE_S: Final = 120.0

_FRAUD: Final = "fraud-detection-stream-prod"

CLICKS: Final = TopicSpec("web_clickstream_events_raw", 6, 500)
ORDERS: Final = TopicSpec(
    "prod.commerce.orders.order-created.v1", 12, 24, values=Values.CLOUD_EVENT, is_batched=False
)
TELEMETRY: Final = TopicSpec("prod.logistics.fleet.vehicle-telemetry.v2", 6, 60, Keys.NUMBER, hot_share=0.6)
PUSH: Final = TopicSpec("mobile_push_notification_requests", 2, 10, burst_every_s=12)
PAYMENTS: Final = TopicSpec(
    "prod.finance.payments.payment-authorized.v3", 3, 8, Keys.AVRO, burst_every_s=2, is_transactional=True
)
CUSTOMERS: Final = TopicSpec("dbz.postgres-prod-eu-west-1.public.customers", 3, 2, Keys.JSON)
REPARTITION: Final = TopicSpec(f"{_FRAUD}-KSTREAM-AGGREGATE-STATE-STORE-0000000003-repartition", 3, 5)
AUDIT: Final = TopicSpec("prod.security.audit.admin-actions.v1", 1, 0.1, values=Values.MULTI_LINE)
AGGREGATES: Final = TopicSpec(
    f"{_FRAUD}-KSTREAM-AGGREGATE-STATE-STORE-0000000003-changelog",
    3,
    1,
    is_compacted=True,
    values=Values.MIXED_SIZE,
)
LEGACY: Final = TopicSpec("legacy_order_export")

TOPICS: Final = (
    CLICKS,
    ORDERS,
    TELEMETRY,
    PUSH,
    PAYMENTS,
    CUSTOMERS,
    REPARTITION,
    AUDIT,
    LEGACY,
    AGGREGATES,
    TopicSpec(f"{_FRAUD}-KSTREAM-REDUCE-STATE-STORE-0000000011-changelog", 3, is_compacted=True),
    TopicSpec(f"{_FRAUD}-KSTREAM-JOINTHIS-0000000017-store-changelog", 3),
    TopicSpec(f"{_FRAUD}-KSTREAM-JOINOTHER-0000000018-store-changelog", 3),
    *(
        TopicSpec(f"dbz.postgres-prod-eu-west-1.public.{table}", keys=Keys.JSON, is_compacted=True)
        for table in (
            "customer_addresses",
            "customer_payment_methods",
            "order_line_items",
            "product_categories",
            "products",
            "warehouse_stock_levels",
        )
    ),
    TopicSpec("dbz.mysql-billing-prod.billing.invoices", keys=Keys.JSON),
    TopicSpec("dbz.mysql-billing-prod.billing.invoice_adjustments", keys=Keys.JSON),
    TopicSpec("schema-history.mysql-billing-prod"),
    TopicSpec("prod.commerce.orders.order-created.v2", 3),
    TopicSpec("prod.commerce.orders.order-created.v1.retry"),
    TopicSpec("prod.commerce.orders.order-created.v1.dlq"),
    TopicSpec("prod.commerce.orders.order-cancelled.v1", 3),
    TopicSpec("prod.commerce.catalog.price-changed.v1", 2, keys=Keys.NUMBER),
    TopicSpec("prod.finance.payments.payment-refunded.v3", 2, keys=Keys.AVRO),
    TopicSpec("prod.finance.payments.chargeback-opened.v1", keys=Keys.AVRO),
    TopicSpec("prod.identity.users.profile-updated.v4", 2, is_compacted=True),
    TopicSpec("prod.logistics.shipments.label-printed.v1", 2),
    TopicSpec("staging.commerce.orders.order-created.v1"),
    TopicSpec("checkout-service-replies-3f2b8c1e-7a44-4d0b-9c57-e1a6b0d94f28"),
    TopicSpec("checkout-service-replies-b81d06e9-52cf-4e73-8a10-6c9f37d2a5be"),
    TopicSpec("tenant-9e4c7a02-1b6d-48f5-b3e8-20d5f8c61a97-events"),
    TopicSpec("5d0a9f36-c8e1-4b27-a64d-7f13e2b8c059"),
    TopicSpec("web_clickstream_events_enriched", 3),
    TopicSpec("emails"),
    TopicSpec("test"),
)

GROUPS: Final = (
    GroupSpec("order-fulfillment-service-prod-eu-west-1", ORDERS, Behaviour.LIVE, members=2),
    GroupSpec(_FRAUD, REPARTITION, Behaviour.LIVE),
    GroupSpec("payments-ledger-writer", PAYMENTS, Behaviour.LIVE),
    GroupSpec("connect-elasticsearch-sink-customers", CUSTOMERS, Behaviour.LIVE),
    GroupSpec("route-optimizer-telemetry-ingest-prod", TELEMETRY, Behaviour.SLOW),
    GroupSpec("airflow-push-delivery-report", PUSH, Behaviour.SCHEDULED),
    GroupSpec("console-consumer-48213", ORDERS, Behaviour.ABANDONED),
    GroupSpec("analytics-backfill-6b1f4e0a-93d2-4c85-a7e6-d40c52f9183b", CLICKS, Behaviour.ABANDONED),
    GroupSpec("legacy-order-exporter", LEGACY, Behaviour.ABANDONED),
)
"""The groups that exist in every variant."""
STUCK_GROUP: Final = GroupSpec("order-invoicing-service", ORDERS, Behaviour.STUCK)


def groups_of(variant: Variant) -> tuple[GroupSpec, ...]:
    if variant is Variant.ORDINARY:
        return (*GROUPS, STUCK_GROUP)
    return tuple(
        replace(group, behaviour=Behaviour.LIVE) if group.behaviour is Behaviour.SLOW else group
        for group in GROUPS
    )
