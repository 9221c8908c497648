"""What can be seen of each kind of thing, and done with one: one file for each kind."""

from enum import StrEnum
from typing import Final

FILES: Final = (
    "cluster", "topics", "partitions", "brokers", "records", "groups", "acls", "users", "quotas", "connectors",
    "schemas", "dead_letters",
)  # fmt: skip
"""Their commands stand in the help in this order."""


class ScreenName(StrEnum):
    """The screens that other screens lead to. A screen that only its own kind opens needs no line here."""

    OVERVIEW = "overview"
    BROKERS = "brokers"
    QUORUM = "quorum"
    TOPICS = "topics"
    PARTITIONS = "partitions"
    PROBLEMS = "problems"
    GROUPS = "groups"
    EVENTS = "events"
    TOPIC = "topic"
    BROKER = "broker"
    CHART = "chart"
    MOVES = "moves"
    BROKER_SETTINGS = "broker-settings"
    MAY_STOP = "may-stop"
    GROUP = "group"
    WHY = "why"
    GROUP_HISTORY = "group-history"
    ACLS = "acls"
    USERS = "users"
    QUOTAS = "quotas"
    TAIL = "tail"
    CONNECTORS = "connectors"
    CONNECTOR = "connector"
    SCHEMAS = "schemas"
