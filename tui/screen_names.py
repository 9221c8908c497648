"""The screen names that one resource type uses to link to another's screens."""

from enum import StrEnum


class ScreenName(StrEnum):
    """The name of a screen that other screens can navigate to.

    A screen that only its own resource type opens needs no entry here.
    """

    OVERVIEW = "overview"
    BROKERS = "brokers"
    QUORUM = "quorum"
    TOPICS = "topics"
    PREFIXES = "prefixes"
    PARTITIONS = "partitions"
    PROBLEMS = "problems"
    GROUPS = "groups"
    EVENTS = "events"
    TOPIC = "topic"
    BROKER = "broker"
    CHART = "chart"
    REASSIGNMENTS = "reassignments"
    BROKER_SETTINGS = "broker-settings"
    LOG_LEVELS = "log-levels"
    SAFE_TO_STOP = "safe-to-stop"
    UPGRADE = "upgrade"
    LATENCY = "latency"
    GROUP = "group"
    WHY = "why"
    GROUP_HISTORY = "group-history"
    ACLS = "acls"
    USERS = "users"
    QUOTAS = "quotas"
    TAIL = "tail"
    RECORD_COUNTS = "record-counts"
    CONNECTORS = "connectors"
    CONNECTOR = "connector"
    SCHEMAS = "schemas"
    TRANSACTIONS = "transactions"
