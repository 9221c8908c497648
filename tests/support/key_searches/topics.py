"""Generates topics and searches, and derives each result from the identifiers that went into the keys."""

import re
from collections.abc import Iterator
from itertools import count, cycle
from random import Random
from typing import NamedTuple

from tests.support.key_searches.identifiers import FAMILIES
from tests.support.key_searches.wrappers import WRAPPERS, Kind

VALUE = b"v"
"""The value of every record. No search matches it."""
RUN = 16
"""The number of consecutive records that one producer wrote. A batch must not span two runs."""
_BINARY = re.compile("[\0-\x08\x0b\x0c\x0e-\x1a\x1c-\x1f\ufffd]")
"""A character that is not in text. A Protobuf tag and a length can pass for white space."""


class Stored(NamedTuple):
    identifier: str
    kind: Kind
    key: bytes


class Search(NamedTuple):
    option: str
    """`--key` or `--where`."""
    text: str
    offsets: list[int]
    is_complete: bool
    doubtful: frozenset[bytes] = frozenset()
    """The keys that put a miss in doubt. One of them must be shown."""
    hinted: list[int] | None = None
    """The offsets that the filter in the hint must find, if there has to be one."""


class Topic(NamedTuple):
    """A topic with one partition. Search it with the registry only if it `needs_registry`."""

    name: str
    records: list[Stored]
    needs_registry: bool
    searches: list[Search]


def generate(seed: int) -> Iterator[Topic]:
    """Yield topics without end. The wrappers take turns, and half of the topics have a second producer."""
    chance = Random(seed)
    for number, name in zip(count(), cycle(WRAPPERS)):
        wrapper = WRAPPERS[name]
        family = "digits" if wrapper.is_numeric else chance.choice(list(FAMILIES))
        pool = list(dict.fromkeys(each for _ in range(7) for each in FAMILIES[family](chance)))
        names = [name, chance.choice(["plain", "json", "struct"])][: chance.randint(1, 2)]
        chance.shuffle(names)
        records = [
            Stored(each, WRAPPERS[producer].kind, WRAPPERS[producer].write(each))
            for producer in names
            for each in chance.choices(pool, k=RUN)
        ]
        searches = [_exact(records, each) for each in chance.sample(pool, 6)]
        searches += [_partial(records, _fragment(records, chance), prefix) for prefix in ("key*=", "") * 2]
        searches += _hexadecimal(records, chance)
        yield Topic(f"keys-{seed}-{number}-{family}-{name}", records, wrapper.needs_registry, searches)


def _exact(records: list[Stored], identifier: str) -> Search:
    meant = {offset: each for offset, each in enumerate(records) if each.identifier == identifier}
    found = [offset for offset, each in meant.items() if each.kind is Kind.UNDERSTOOD]
    doubtful = frozenset(() if found else (each.key for each in meant.values() if _is_recognizable(each)))
    kinds = {each.kind for each in records}
    # A single value says nothing about a topic that has only composite or undecoded keys.
    is_comparable = bool(kinds - {Kind.STRUCTURED, Kind.BINARY})
    is_complete = is_comparable and not doubtful and Kind.FRAMED not in kinds
    return Search("--key", identifier, found, is_complete, doubtful)


def _is_recognizable(stored: Stored) -> bool:
    if stored.kind in (Kind.BINARY, Kind.FRAMED):
        return len(stored.identifier) >= 4
    return stored.kind is not Kind.RANDOM


def _fragment(records: list[Stored], chance: Random) -> str:
    """Return a part of an identifier, or digits from a key's hexadecimal form."""
    stored = chance.choice(records)
    if chance.random() < 0.5 and (numbers := re.findall(r"\d{3,4}", stored.key.hex())):
        return chance.choice(numbers)
    return stored.identifier[-chance.randint(3, 6) :].lstrip(".-")


def _hexadecimal(records: list[Stored], chance: Random) -> Iterator[Search]:
    """Yield searches for digits of an undecoded key, in the ways in which people copy them."""
    binary = {
        offset: each.key.hex()
        for offset, each in enumerate(records)
        if each.kind in (Kind.BINARY, Kind.RANDOM) and _BINARY.search(each.key.decode("utf-8", "replace"))
    }
    if not (long_enough := [offset for offset, digits in binary.items() if len(digits) >= 12]):
        return
    source = chance.choice(long_enough)
    start = chance.randrange(len(binary[source]) - 6)
    part = binary[source][start : start + chance.randint(6, 7)]
    having = [offset for offset, digits in binary.items() if part in digits]
    yield Search("--where", f'key*="{_retyped(part, chance)}"', having, True)
    prefix = binary[source][: chance.randint(2, 11)]
    starting = [offset for offset, digits in binary.items() if digits.startswith(prefix)]
    yield Search("--where", f'key^="{_retyped(prefix, chance)}"', starting, True)
    # Capitals are in no key as it is displayed, so without 0x this is a miss.
    if records[source].kind is Kind.RANDOM and not part.isdigit():
        doubtful = frozenset(records[offset].key for offset in having)
        yield Search(
            "--where", f'{chance.choice(["key*=", ""])}"{part.upper()}"', [], False, doubtful, having
        )


def _retyped(digits: str, chance: Random) -> str:
    pairs = chance.choice(["", " ", "-"]).join(digits[at : at + 2] for at in range(0, len(digits), 2))
    return chance.choice([str.lower, str.upper])(f"0x{pairs}")


def _partial(records: list[Stored], text: str, prefix: str) -> Search:
    found = [
        offset
        for offset, each in enumerate(records)
        if text.encode() in each.key or (each.kind is Kind.UNDERSTOOD and text in each.identifier)
    ]
    return Search(
        "--where", f'{prefix}"{text}"', found, all(each.kind is not Kind.FRAMED for each in records)
    )
