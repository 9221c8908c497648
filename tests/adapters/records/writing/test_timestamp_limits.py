import pytest

from ktui.adapters.records.writing.timestamp_limits import TimestampLimits

NOW = 1_000_000
UNLIMITED = str(2**63 - 1)


@pytest.mark.parametrize(
    ("configs", "offset_ms", "violated"),
    [
        ({}, -NOW, None),
        ({"before.max.ms": "10"}, -10, None),
        ({"before.max.ms": "10"}, -11, "before.max.ms=10"),
        ({"before.max.ms": "10"}, 11, None),
        ({"after.max.ms": "0"}, 1, "after.max.ms=0"),
        ({"difference.max.ms": "10", "before.max.ms": UNLIMITED}, -11, "difference.max.ms=10"),
        ({"difference.max.ms": "10", "before.max.ms": "20"}, -11, None),
        ({"before.max.ms": "10", "type": "LogAppendTime"}, -11, None),
    ],
)
def test_record_timestamps_are_checked_against_the_message_timestamp_configs(
    configs: dict[str, str], offset_ms: int, violated: str | None
) -> None:
    limits = TimestampLimits.from_configs(
        {f"message.timestamp.{name}": value for name, value in configs.items()}
    )
    reason = limits.violation("orders", NOW + offset_ms, NOW)
    assert (reason and reason.rpartition("(message.timestamp.")[2].rstrip(")")) == violated
