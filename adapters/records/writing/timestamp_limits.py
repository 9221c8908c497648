"""Checks which record timestamps a topic accepts. Source: LogValidator.java and LogConfig.java."""

from collections.abc import Mapping
from typing import Final, NamedTuple

from ktui.frozen import frozen

_UNLIMITED: Final = 2**63 - 1


class _Limit(NamedTuple):
    """A timestamp limit in milliseconds, with the name of the config that sets it."""

    config: str
    ms: int


@frozen
class TimestampLimits:
    """A topic's limits on how far a timestamp may be before or after the broker's time. None means no known limit."""

    before: _Limit | None = None
    after: _Limit | None = None

    @staticmethod
    def from_configs(configs: Mapping[str, str]) -> TimestampLimits:
        """Read the limits from a topic's configs."""
        if configs.get("message.timestamp.type") == "LogAppendTime":
            return TimestampLimits()
        # Kafka 3.6 split this config in two. Until 4.0 it applies wherever the newer one sets no limit.
        both = _read_limit(configs, "message.timestamp.difference.max.ms")
        return TimestampLimits(
            _read_limit(configs, "message.timestamp.before.max.ms") or both,
            _read_limit(configs, "message.timestamp.after.max.ms") or both,
        )

    def violation(self, topic: str, timestamp_ms: int, now_ms: int) -> str | None:
        """Return why the topic would reject the timestamp, or None if it would accept it."""
        if self.before is not None and now_ms - timestamp_ms > self.before.ms:
            return f"the timestamp is too old for {topic} ({self.before.config}={self.before.ms})"
        if self.after is not None and timestamp_ms - now_ms > self.after.ms:
            return f"the timestamp is too far in the future for {topic} ({self.after.config}={self.after.ms})"
        return None


def _read_limit(configs: Mapping[str, str], name: str) -> _Limit | None:
    """Return the limit set by the named config, or None if it is missing or unlimited."""
    value = configs.get(name, "")
    return _Limit(name, int(value)) if value.isdecimal() and int(value) < _UNLIMITED else None
