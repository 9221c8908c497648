"""The input fields of quota changes, and conversions between their values and quota entities or limits."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from math import inf
from typing import Final, cast

from ktui.adapters.acls.quota_limits import (
    BY_KEY,
    CONNECTIONS,
    CONSUMER,
    LIMITS,
    MUTATIONS,
    PRODUCER,
    REQUESTS,
    QuotaType,
)
from ktui.adapters.acls.quota_precedence import ADDRESS, CLIENT, KINDS, USER, Entity
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.parsing.fields import (
    Field,
    FieldParser,
    FieldTimeContext,
    OneOf,
    Values,
    parse_byte_rate,
)

NAMED: Final = "named"
OTHERS: Final = "default"
ANY: Final = "any"
NONE: Final = "none"
"""The value that removes a quota."""
_MILLION: Final = 1_000_000
_LEAST_PLAUSIBLE_BYTE_RATE: Final = 1_000


class MeantRate(float):
    """A byte rate that was typed with a unit, or that a quota had before."""

    __slots__ = ()


def is_doubtful_rate(key: str, value: float | None) -> bool:
    """Return whether a quota would be implausible without a unit."""
    return key in (PRODUCER.key, CONSUMER.key) and value is not None and value < _LEAST_PLAUSIBLE_BYTE_RATE


def _entity_field(kind: str, label: str, option: str, metavar: str, text: str, *, hint: str) -> OneOf:
    """Return the field that selects either a named entity of one type or that type's defaults."""
    return OneOf(
        kind,
        label,
        (
            Field(
                f"{option}_name",
                NAMED,
                f"Select the quotas for this {text}.",
                option=f"--{option}",
                metavar=metavar,
                hint=hint,
                value_label="Name" if kind != ADDRESS else "IP address",
            ),
            Field(
                f"{option}_default",
                OTHERS,
                f"Select the defaults, used for each {text} without a more specific quota.",
                option=f"--{option}-defaults",
                is_flag=True,
            ),
        ),
        is_needed=False,
        unset=ANY,
    )


ENTITY_FIELDS: Final = (
    _entity_field(USER, "User", "user", "NAME", "user", hint="principal name, without User:"),
    _entity_field(CLIENT, "Client ID", "client", "ID", "client ID", hint="the client's client.id"),
    _entity_field(
        ADDRESS, "Address", "ip", "ADDRESS", "IP address", hint="the address that clients connect from"
    ),
)
_OPTIONS: Final = {USER: "--user", CLIENT: "--client", ADDRESS: "--ip"}


def entity_from_values(values: Values) -> Entity:
    """Return the quota entity that the values of the entity fields select."""
    chosen = {kind: values[kind] for kind in KINDS if values[kind] is not None}
    return {
        kind: None if field_name.endswith("default") else name for kind, (field_name, name) in chosen.items()
    }


def entity_values(entity: Entity) -> dict[str, object]:
    """Return the values of the entity fields that select the given quota entity."""

    def value(kind: str) -> object:
        if kind not in entity:
            return None
        name = entity[kind]
        option = _OPTIONS[kind].removeprefix("--")
        return (f"{option}_default", True) if name is None else (f"{option}_name", name)

    return {kind: value(kind) for kind in KINDS}


def quota_entity_args(entity: Entity) -> tuple[str, ...]:
    """Return the command-line arguments that select a quota entity, such as `--user alice`."""

    def args() -> Iterator[str]:
        for kind in KINDS:
            if kind in entity:
                name = entity[kind]
                yield from (f"{_OPTIONS[kind]}-defaults",) if name is None else (_OPTIONS[kind], name)

    return tuple(args())


def check_entity(entity: Entity) -> None:
    """Raise ConfigError if the entity is empty, has an unknown type, or combines an IP address with another type."""
    if not entity:
        raise ConfigError("Specify a user, a client ID, both, or an IP address.")
    if ADDRESS in entity and len(entity) > 1:
        raise ConfigError("A quota for an IP address cannot also specify a user or a client ID.")
    if unknown := sorted(entity.keys() - {*KINDS}):
        raise ConfigError(f"Quota entity type {unknown[0]!r} is not supported.")


def _parse_positive_number(text: str, now: FieldTimeContext) -> float:
    """Parse a finite number greater than 0, with an optional `%` suffix. Raises ValueError otherwise."""
    del now
    try:
        value = float(text.removesuffix("%"))
    except ValueError:
        value = 0
    if not 0 < value < inf:
        raise ValueError("must be a number greater than 0")
    return value


def _parse_byte_rate(text: str, now: FieldTimeContext) -> float:
    """Parse a rate in bytes per second, such as `20M`.

    A plain number may be as large as Kafka's maximum, which some operators use to mean unlimited.
    """
    return _parse_positive_number(text, now) if text.isdecimal() else MeantRate(parse_byte_rate(text, now))


def _allow_none(read: FieldParser) -> Callable[[str, FieldTimeContext], float]:
    """Wrap a parser so that it also accepts `none`, which it returns as infinity."""

    def limit(text: str, now: FieldTimeContext) -> float:
        """Parse a quota value, returning infinity for `none`."""
        return inf if text.lower() == NONE else cast("float", read(text, now))

    return limit


def _quota_field(
    limit: QuotaType,
    text: str,
    metavar: str,
    read: FieldParser = _parse_positive_number,
    *,
    label: str = "",
    hint: str,
) -> Field:
    """Return the input field for one type of quota."""
    return Field(
        limit.key,
        label or limit.name.capitalize(),
        text,
        option=f"--{limit.option_name}",
        metavar=metavar,
        read=_allow_none(read),
        emptied=NONE,
        hint=hint,
        when=(ADDRESS, frozenset({NAMED, OTHERS} if limit.is_per_ip else {ANY})),
    )


QUOTA_FIELDS: Final = (
    _quota_field(PRODUCER,
          "Produce quota in bytes per second, e.g. 20M or 500k. Set any quota to 'none' to remove it.", "RATE",
          _parse_byte_rate, hint="bytes per second, e.g. 20M or 500k"),
    _quota_field(CONSUMER, "Fetch quota in bytes per second.", "RATE", _parse_byte_rate, hint="bytes per second"),
    _quota_field(REQUESTS, "Request quota as a percentage of one thread's time. 200 means two full threads.", "PERCENT",
           hint="% of one thread's time; 200 is two threads"),
    _quota_field(MUTATIONS, "Partitions created or deleted per second, cluster-wide.", "RATE",
           label="Topic changes", hint="partitions created or deleted per second"),
    _quota_field(CONNECTIONS, "New connections per second. This is the only quota for IP addresses.", "RATE",
           hint="new connections per second"),
)  # fmt: skip


def limits_from_values(values: Values) -> Mapping[str, float | None]:
    """Return the quotas entered in the quota fields, by Kafka key. A quota to remove maps to None."""
    given = {limit.key: values[limit.key] for limit in LIMITS if values.get(limit.key) is not None}
    return {key: None if value == inf else value for key, value in given.items()}


def quota_limit_args(limits: Mapping[str, float | None]) -> tuple[str, ...]:
    """Return the command-line arguments that set these quotas."""
    known = [limit for limit in LIMITS if limit.key in limits]

    def text(key: str) -> str:
        value = limits[key]
        needs_unit = isinstance(value, MeantRate) and value.is_integer() and is_doubtful_rate(key, value)
        return format_exact_quota(value) + ("B" if needs_unit else "")

    return tuple(word for limit in known for word in (f"--{limit.option_name}", text(limit.key)))


def restoring_args(before: Mapping[str, float], keys: Iterable[str]) -> tuple[str, ...]:
    """Return the command-line arguments that give these quotas their earlier values, or remove them."""
    return quota_limit_args({key: MeantRate(before[key]) if key in before else None for key in keys})


def format_exact_quota(value: float | None) -> str:
    """Format a quota value without rounding, so that it can be parsed again. None becomes `none`."""
    if value is None:
        return NONE
    return str(int(value)) if value.is_integer() else repr(value)


def format_quota_input(key: str, value: float) -> str:
    """Format a quota value as a user would type it, such as `20M`."""
    if BY_KEY[key].unit == "" and value >= _MILLION and value % _MILLION == 0:
        return f"{value / _MILLION:.0f}M"
    return format_exact_quota(value)


def parse_quota_name(text: str, now: FieldTimeContext) -> str:
    """Return the Kafka key for a quota given by its ktui name or its Kafka key. Raises ValueError if it is unknown."""
    del now
    word = text.lower().replace("_", "-")
    found = next(
        (limit for limit in LIMITS if word in (limit.option_name, limit.key.replace("_", "-"))), None
    )
    if found is None:
        raise ValueError(f"must be one of {', '.join(limit.option_name for limit in LIMITS)}")
    return found.key
