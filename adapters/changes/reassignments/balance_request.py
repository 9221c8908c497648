"""The input fields of a disk balance, and the limits within which its moves run."""

from dataclasses import replace
from typing import Final

from ktui.adapters.changes.reassignments.batched.journal import BatchSettings
from ktui.adapters.common.parsing.fields import (
    Field,
    Values,
    parse_byte_rate,
    parse_percent,
    parse_positive_number,
    parse_whole_number,
)
from ktui.frozen import frozen

DEFAULT_THROTTLE: Final = 50_000_000
"""The bytes per second per broker. That leaves over half of a 1 Gbit/s link or a basic cloud volume to clients."""
DEFAULT_SETTINGS: Final = BatchSettings(DEFAULT_THROTTLE, keeps_lower_rates=True)


def settings_texts(settings: BatchSettings) -> dict[str, str]:
    """Return the settings as a user would type them, by field name. A throttle that was not specified is omitted."""
    texts = {"limit": f"{100 * settings.limit:g}", "moves_per_broker": str(settings.moves_per_broker)}
    if (rate := settings.throttle) is not None and not settings.keeps_lower_rates:
        texts["throttle"] = str(rate) if rate % 1_000_000 else f"{rate // 1_000_000}M"
    return texts


DEFAULT_TEXTS: Final = settings_texts(DEFAULT_SETTINGS)
_DEFAULT_RATE: Final = settings_texts(BatchSettings(DEFAULT_THROTTLE))["throttle"]


GOAL_FIELDS: Final = (
    Field("below", "Below", "Move as little as possible until no disk is more than this full.  [default: even out]",
          option="--below", metavar="PERCENT", read=parse_percent, hint="% of each disk; empty: even out all brokers"),
    Field("to_brokers", "To brokers", "Move replicas only to this broker (repeatable).", option="--to-broker",
          metavar="ID", read=parse_whole_number, is_many=True, hint="broker IDs; empty: any broker"),
)  # fmt: skip
PACE_FIELDS: Final = (
    Field("limit", "Limit", f"Never fill a disk above this usage.  [default: {DEFAULT_TEXTS['limit']}]",
          option="--limit", metavar="PERCENT", read=parse_percent, hint="% that no move may fill a disk above"),
    Field("throttle", "Throttle",
          f"Limit replication to this many bytes per second per broker.  "
          f"[default: {_DEFAULT_RATE}, or a broker's existing rate if that is lower]",
          option="--throttle", metavar="BYTES", read=parse_byte_rate,
          hint=f"bytes/s per broker; empty: at most {_DEFAULT_RATE}"),
    Field("moves_per_broker", "Max moves",
          f"Run at most N moves at once to or from each broker.  [default: {DEFAULT_TEXTS['moves_per_broker']}]",
          option="--max-moves", metavar="N", read=parse_positive_number, hint="at once, to or from each broker"),
)  # fmt: skip


@frozen
class RequestedSettings:
    """The settings that the user gave. None keeps the default, or the value of the run that is resumed."""

    throttle: int | None = None
    limit: float | None = None
    moves_per_broker: int | None = None

    @staticmethod
    def from_values(values: Values) -> RequestedSettings:
        """Collect the values of `PACE_FIELDS`."""
        return RequestedSettings(values["throttle"], values["limit"], values["moves_per_broker"])

    def over(self, settings: BatchSettings) -> BatchSettings:
        """Return the settings with the given values replaced."""
        return replace(
            settings,
            throttle=self.throttle or settings.throttle,
            limit=self.limit or settings.limit,
            moves_per_broker=self.moves_per_broker or settings.moves_per_broker,
            keeps_lower_rates=self.throttle is None,
        )


def settings_args(settings: BatchSettings) -> tuple[str, ...]:
    """Return the options of `ktui partition balance` that select these settings."""
    texts = settings_texts(settings)
    return tuple(
        word for field in PACE_FIELDS if field.name in texts for word in (field.option, texts[field.name])
    )
