"""Words the risks of config values, for a topic that is changed and for one that is created."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from ktui.adapters.changes.topics.config_risks import ConfigWarning, config_warnings

_MINUTE_MS: Final = 60_000
_HOUR_MS: Final = 60 * _MINUTE_MS
_MIB: Final = 1 << 20
_ORDINARY_MINIMUMS: Final = {
    "retention.ms": _HOUR_MS,
    "retention.bytes": _MIB,
    "delete.retention.ms": _MINUTE_MS,
    "max.compaction.lag.ms": _MINUTE_MS,
    "segment.ms": _MINUTE_MS,
    "segment.bytes": 10 * _MIB,
    "segment.index.bytes": _MIB // 10,
    "max.message.bytes": _MIB // 10,
    "max.decompressed.message.bytes": _MIB // 10,
    "message.timestamp.after.max.ms": _MINUTE_MS,
    "message.timestamp.before.max.ms": _MINUTE_MS,
    "message.timestamp.difference.max.ms": _MINUTE_MS,
}
"""The lowest limits that topics commonly have. A lower one is often a number in the wrong unit, or 0 for unlimited."""
_ORDINARY_SWITCHES: Final = dict.fromkeys(
    ("unclean.leader.election.enable", "remote.log.copy.disable", "remote.log.delete.on.disable"), "false"
)


def format_risks(risks: Sequence[ConfigWarning]) -> Iterator[str]:
    """Yield one warning for each distinct risk, with the configs that cause it."""
    for text in dict.fromkeys(risk.text for risk in risks):
        yield f"{', '.join(risk.key for risk in risks if risk.text == text)}: {text}"


def new_topic_risks(configs: Mapping[str, str]) -> list[ConfigWarning]:
    """Return the risks of changing an ordinary topic to these configs.

    A new topic has no records or clients that rely on the brokers' defaults, so differing from those is harmless.
    """
    unusual = {
        key: value for key, value in configs.items() if key in _ORDINARY_SWITCHES or _is_low(key, value)
    }
    ordinary = {key: str(minimum) for key, minimum in _ORDINARY_MINIMUMS.items()}
    return config_warnings({**configs, **ordinary, **_ORDINARY_SWITCHES}, unusual)


def _is_low(key: str, value: str) -> bool:
    try:
        return key in _ORDINARY_MINIMUMS and 0 <= int(value) < _ORDINARY_MINIMUMS[key]
    except ValueError:
        return False  # The controller rejects the value, and says why.
