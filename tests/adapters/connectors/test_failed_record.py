"""Finding the record on which a sink failed in its stack trace."""

import pytest

from ktui.adapters.connectors.failed_record import location_from_trace


@pytest.mark.parametrize(
    "words",
    [
        "Error deserializing VALUE for partition orders.v2-3 at offset 42. If needed, please seek past the record.",
        "SinkRecord{kafkaOffset=42, timestampType=CreateTime, originalTopic=a} ConnectRecord{topic='orders.v2', "
        "kafkaPartition=3, key=1}",
        "could not be written (topic=orders.v2, partition=3, offset=42)",
        "topic: 'orders.v2', partition: 3, offset: 42",
    ],
)
def test_connector_stack_trace_parser_finds_topic_partition_and_offset(words: str) -> None:
    assert location_from_trace(f"a.b.ConnectException: outer\nCaused by: a.b.C: {words}\n\tat x") == (
        "orders.v2",
        3,
        42,
    )


def test_stack_trace_parser_returns_none_if_the_trace_names_no_record() -> None:
    assert location_from_trace("a.b.ConnectException: Tolerance exceeded in error handler") is None
    assert location_from_trace(None) is None
