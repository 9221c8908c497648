"""The headers that each supported framework adds to a dead letter."""

from collections.abc import Callable
from typing import Final

from ktui.adapters.records.record import Record
from ktui.frozen import frozen


@frozen(eq=False)
class HeaderConvention:
    """The names of the headers that one framework adds to dead letters.

    Where several names are listed, the first one present in a record is used. An empty name means that the
    framework does not report that field.
    """

    writer: str
    sign: str
    """The marker header that every dead letter from this framework has."""
    origin: tuple[str, str, str]
    """The headers with the source topic, partition and offset."""
    exception: tuple[str, ...] = ()
    message: tuple[str, ...] = ()
    trace: tuple[str, ...] = ()
    group: str = ""
    group_prefix: str = ""
    """The prefix that turns the value of the `group` header into a consumer group name."""
    prefixes: tuple[str, ...] = ()
    """The prefixes that identify a header as describing the failure."""
    others: tuple[str, ...] = ()
    """Additional failure headers, listed by name because applications use the same prefix for their own."""
    has_binary_numbers: bool = False
    """Whether the partition and offset are big-endian integers instead of text."""
    keeps_headers: bool = True
    """Whether a dead letter can be trusted to have the headers of its original."""
    is_newest_first: bool = False
    """Whether the headers of a second failure come before those of the first."""
    is_partial: Callable[[Record], bool] | None = None
    """A predicate that is true for a dead letter that lacks the key or value of its original."""
    timestamp: str = ""
    """The header with the original's timestamp, as a big-endian integer."""
    keeps_timestamp: bool = False
    """Whether a dead letter has the timestamp of its original."""
    reuses_origin: bool = False
    """Whether the writer keeps origin headers that the record already has, instead of adding its own."""
    root_cause: tuple[str, str] = ("", "")
    """The headers with the class and the message of the underlying exception, for writers without a trace."""

    def is_failure_header(self, header: str) -> bool:
        """Return whether this framework adds the header to describe a failure."""
        names = (
            self.sign,
            self.group,
            *self.origin,
            *self.exception,
            *self.message,
            *self.trace,
            *self.others,
        )
        return header.startswith(self.prefixes) or (bool(header) and header in names)


def _origin_header_names(prefix: str) -> tuple[str, str, str]:
    """Return the names of the topic, partition and offset headers with this prefix."""
    return f"{prefix}topic", f"{prefix}partition", f"{prefix}offset"


def _spring_convention(
    writer: str, prefix: str, *prefixes: str, reuses_origin: bool = False
) -> HeaderConvention:
    """Build the header convention for a Spring framework.

    The exception itself is nearly always Spring's wrapper, so the header with its cause takes priority.
    """
    failed = f"{prefix}exception-"
    key_failed = f"{prefix}key-exception-"
    return HeaderConvention(
        writer,
        f"{prefix}original-topic",
        _origin_header_names(f"{prefix}original-"),
        exception=(f"{failed}cause-fqcn", f"{failed}fqcn", f"{key_failed}fqcn"),
        message=(f"{failed}message", f"{key_failed}message"),
        trace=(f"{failed}stacktrace", f"{key_failed}stacktrace"),
        group="kafka_dlt-original-consumer-group",
        prefixes=(failed, key_failed, *prefixes),
        others=(f"{prefix}original-timestamp", f"{prefix}original-timestamp-type"),
        has_binary_numbers=True,
        timestamp=f"{prefix}original-timestamp",
        reuses_origin=reuses_origin,
    )


def _is_empty(record: Record) -> bool:
    """Return whether the dead letter has neither a key nor a value.

    Share groups copy neither by default, and Kafka Streams no longer has the bytes of a record that went
    through a cache.
    """
    return record.key is None and record.value is None


def _lacks_undeserializable_part(record: Record) -> bool:
    """Return whether Quarkus wrote null for a key or value that it could not deserialize."""
    names = {name for name, _ in record.headers}
    return "deserialization-failure-topic" in names and (
        record.value is None or (record.key is None and "deserialization-failure-key" in names)
    )


def _has_partition_as_key(record: Record) -> bool:
    """Return whether the key was replaced by the source partition, as older Karafka versions do to preserve order."""
    return ("original_partition", record.key) in record.headers


CONVENTIONS: Final = (
    HeaderConvention(
        "Kafka Connect",
        "__connect.errors.topic",
        _origin_header_names("__connect.errors."),
        exception=("__connect.errors.exception.class.name",),
        message=("__connect.errors.exception.message",),
        trace=("__connect.errors.exception.stacktrace",),
        group="__connect.errors.connector.name",
        group_prefix="connect-",
        prefixes=("__connect.errors.",),
        keeps_timestamp=True,
    ),
    _spring_convention("Spring Kafka", "kafka_dlt-", "kafka_dlt-", "retry_topic-"),
    _spring_convention("Spring Kafka", "kafka_", "kafka_dlt-", "retry_topic-", reuses_origin=True),
    _spring_convention("Spring Cloud Stream", "x-"),
    HeaderConvention(
        "Quarkus",
        "dead-letter-topic",
        _origin_header_names("dead-letter-"),
        exception=("dead-letter-exception-class-name",),
        message=("dead-letter-reason", "dead-letter-cause"),
        prefixes=("dead-letter-", "delayed-retry-", "deserialization-failure-"),
        is_newest_first=True,
        is_partial=_lacks_undeserializable_part,
        root_cause=("dead-letter-cause-class-name", "dead-letter-cause"),
    ),
    HeaderConvention(
        "Kafka Streams",
        "__streams.errors.topic",
        _origin_header_names("__streams.errors."),
        exception=("__streams.errors.exception",),
        message=("__streams.errors.message",),
        trace=("__streams.errors.stacktrace",),
        prefixes=("__streams.errors.",),
        keeps_headers=False,
        is_partial=_is_empty,
    ),
    HeaderConvention(
        "a share group",
        "__dlq.errors.topic",
        _origin_header_names("__dlq.errors."),
        message=("__dlq.errors.message",),
        group="__dlq.errors.group",
        prefixes=("__dlq.errors.",),
        keeps_headers=False,
        is_partial=_is_empty,
    ),
    # Tools that copy records also write `source_topic`.
    HeaderConvention(
        "Karafka",
        "source_attempts",
        _origin_header_names("source_"),
        group="source_consumer_group",
        others=("source_trace_id",),
    ),
    HeaderConvention(
        "Karafka",
        "original_attempts",
        _origin_header_names("original_"),
        group="original_consumer_group",
        is_partial=_has_partition_as_key,
    ),
    HeaderConvention(
        "Watermill",
        "reason_poisoned",
        ("topic_poisoned", "", ""),
        message=("reason_poisoned",),
        others=("handler_poisoned", "subscriber_poisoned"),
    ),
    HeaderConvention(
        "MassTransit",
        "MT-Fault-Message",
        ("", "", ""),
        exception=("MT-Fault-ExceptionType",),
        message=("MT-Fault-Message",),
        trace=("MT-Fault-StackTrace",),
        prefixes=("MT-Fault-",),
        others=("MT-Reason",),
    ),
)
CONVENTIONS_BY_MARKER: Final = {convention.sign: convention for convention in CONVENTIONS}
