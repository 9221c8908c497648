"""Typed or pasted values parse the same in any spacing and case. Times and filters have their own tests."""

import random
from collections.abc import Callable
from fractions import Fraction
from typing import Final

import pytest

from ktui.adapters.changes.groups.reset_change import parse_topic_selection
from ktui.adapters.changes.quotas.quota_fields import QUOTA_FIELDS
from ktui.adapters.changes.reassignments.balance_request import GOAL_FIELDS
from ktui.adapters.changes.reassignments.request import parse_assignments, parse_partitions
from ktui.adapters.changes.topic_spec import parse_assignment, parse_configs, to_broker_value
from ktui.adapters.common.addresses import Address, parse_addresses
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.parsing.durations import parse_duration_ms
from ktui.adapters.common.parsing.fields import FieldTimeContext, parse_field_value
from ktui.adapters.common.parsing.sizes import parse_size_bytes
from ktui.adapters.records.filters.operands import parse_partition_list
from ktui.adapters.records.tail_start import EARLIEST, LastRecords, Offset, parse_start
from ktui.adapters.zookeeper.connection.ensemble import Ensemble, parse_ensemble

Chance = random.Random
BLANKS: Final = ("", " ", "\N{NO-BREAK SPACE}", "\t ")
PRODUCER, _, REQUESTS, *_ = QUOTA_FIELDS
UNITS: Final = (
    (1, ("ms", "msec", "milliseconds")), (1_000, ("s", "sec", "Seconds")), (60_000, ("m", "min", "Minutes")),
    (3_600_000, ("h", "H", "hrs", "hour")), (86_400_000, ("d", "D", "days")), (604_800_000, ("w", "Week", "weeks")),
)  # fmt: skip


def blank(chance: Chance) -> str:
    return chance.choice(BLANKS)


def spaced(chance: Chance, *words: str) -> str:
    """Join the words with random whitespace around each."""
    return blank(chance) + "".join(word + blank(chance) for word in words)


def number(chance: Chance) -> tuple[str, Fraction]:
    text = f"{chance.randrange(1, 5000)}" + chance.choice(("", "", ".5", ".25"))
    return text, Fraction(text)


def duration(chance: Chance) -> tuple[str, object]:
    parts = list[str]()
    total = Fraction(0)
    for _ in range(chance.randint(1, 3)):
        count, value = number(chance)
        ms, names = chance.choice(UNITS)
        parts += [count, chance.choice(names)]
        total += value * ms
    return spaced(chance, *parts), round(total)


def size(chance: Chance) -> tuple[str, object]:
    count, value = number(chance)
    step = chance.choice((1000, 1024))
    power = chance.randint("." in count, 4)  # a byte count must be a whole number
    prefix = "kmgt"[power - 1] + ("i" if step == 1024 else "") if power else ""
    unit = prefix + chance.choice(("", "b", "bytes"))
    return spaced(chance, count, chance.choice((unit, unit.upper()))), int(value * step**power)


def percentage(chance: Chance) -> tuple[str, object]:
    text, value = number(chance)
    return spaced(chance, text, chance.choice(("", "%"))), float(value)


def disk_usage(chance: Chance) -> tuple[str, object]:
    percent = chance.randint(1, 100)
    return spaced(chance, str(percent), chance.choice(("", "%"))), percent / 100


def addresses(chance: Chance) -> tuple[str, object]:
    scheme = chance.choice(("", "PLAINTEXT://", "sasl_ssl://", "\N{ZERO WIDTH NO-BREAK SPACE}"))
    between = chance.choice((",", ";", " ", ", ", ",\n", "\r\n"))
    return spaced(chance, f"{scheme}a-1.b_c:1{between}[::1]:2"), (Address("a-1.b_c", 1), Address("::1", 2))


def ensemble(chance: Chance) -> tuple[str, object]:
    port = chance.choice(("", ":2181"))
    slash = chance.choice(("", "/"))
    text = f"a{port}{chance.choice((',', '; '))}b:2/kafka/x{slash}"
    return spaced(chance, text), Ensemble((Address("a", 2181), Address("b", 2)), "/kafka/x")


def partitions(chance: Chance) -> tuple[str, object]:
    return spaced(chance, *chance.choice((("0", ",", "4", "-", "6"), ("4-5", ",", "0,6")))), frozenset(
        {0, 4, 5, 6}
    )


def start(chance: Chance) -> tuple[str, object]:
    word, expected = chance.choice(
        (("earliest", EARLIEST), ("Beginning", EARLIEST), ("-5", LastRecords(5)), ("+7", Offset(7)))
    )
    return spaced(chance, chance.choice((word, word.upper()))), expected


READERS: Final[dict[str, tuple[Callable[[str], object], Callable[[Chance], tuple[str, object]]]]] = {
    "durations": (parse_duration_ms, duration),
    "sizes": (parse_size_bytes, size),
    "limits in percent": (lambda text: parse_field_value(REQUESTS, text, FieldTimeContext(lambda: 0)), percentage),
    "disk usage": (lambda text: parse_field_value(GOAL_FIELDS[0], text, FieldTimeContext(lambda: 0)), disk_usage),
    "limits of bytes": (lambda text: parse_field_value(PRODUCER, text, FieldTimeContext(lambda: 0)), size),
    "addresses": (lambda text: parse_addresses(text, "-b"), addresses),
    "ensembles": (lambda text: parse_ensemble(text, "-z"), ensemble),
    "partitions": (parse_partition_list, partitions),
    "starts": (lambda text: parse_start(text, 0), start),
    "topics with partitions": (
        lambda text: parse_partitions([text]), lambda chance: (spaced(chance, "a", ":", "0", ",", "3"), {"a": (0, 3)})
    ),
    "topics of "
    "a reset": (parse_topic_selection, lambda chance: (spaced(chance, "a", ":", "0", ",", "3"), ("a", (0, 3)))),
    "moves": (
        lambda text: parse_assignments([text]),
        lambda chance: (spaced(chance, "a", ":", "0", "=", "1", ":", "2"), {("a", 0): (1, 2)}),
    ),
    "assignments": (parse_assignment, lambda chance: (spaced(chance, "1", ":", "2", ",", "3:1"), ((1, 2), (3, 1)))),
    "settings": (
        lambda text: parse_configs([text]), lambda chance: (spaced(chance, "a.b", "=", "x=1"), {"a.b": "x=1"})
    ),
}  # fmt: skip


@pytest.mark.parametrize("name", READERS)
def test_values_such_as_durations_and_sizes_parse_the_same_regardless_of_spacing_and_case(name: str) -> None:
    read, make = READERS[name]
    chance = Chance(name)
    for _ in range(300):
        text, expected = make(chance)
        assert read(text) == expected, repr(text)


@pytest.mark.parametrize(
    ("name", "text", "plain"),
    [
        ("retention.ms", "14d", "1209600000"), ("retention.ms", "3 days", "259200000"),
        ("retention.ms", "forever", "-1"), ("retention.ms", "5000", "5000"), ("retention.ms", "soon", "soon"),
        ("log.retention.ms", "forever", "-1"), ("log.retention.hours", "2 weeks", "336"),
        ("log.retention.hours", "90m", "90m"), ("log.retention.minutes", "1.5h", "90"),
        ("leader.replication.throttled.rate", "20M", "20000000"),
        ("segment.bytes", "1 GiB", "1073741824"), ("cleanup.policy", "compact", "compact"),
    ],
)  # fmt: skip
def test_kafka_config_values_with_duration_or_size_units_are_converted_to_numbers(
    name: str, text: str, plain: str
) -> None:
    assert to_broker_value(name, text) == plain
    assert parse_configs([f"{name}={text}"]) == {name: plain}


@pytest.mark.parametrize(("text", "advice"), [("6M", "30d for a month"), ("7,5d", "such as 7d, 36h")])
def test_invalid_retention_duration_is_rejected_with_an_example_of_a_valid_value(
    text: str, advice: str
) -> None:
    assert to_broker_value("retention.ms", text) == text
    with pytest.raises(ConfigError, match=advice):
        parse_configs([f"retention.ms={text}"])
