"""The names by which screens of one kind of thing lead to those of another."""

from enum import StrEnum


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
