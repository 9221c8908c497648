"""Naming schemes that turn the short names of test data into the long names of production clusters."""

import re
import uuid
import zlib
from collections.abc import Callable, Mapping
from dataclasses import fields, is_dataclass, replace
from enum import Enum
from typing import Any, Final

from ktui.adapters.cluster.topics import TopicMap

Naming = Callable[[str], str]
"""A function that returns the full name for a short one. Different short names get different full names."""

MAX_TOPIC_LENGTH: Final = 249
_AFFIXES: Final = re.compile(r"(connect-|User:|a\.|)(.*?)(-dlq|-value|)", re.DOTALL)
"""Matches the parts of a name that relate it to another name, and that therefore stay at its ends."""


def _pick(name: str, *choices: str) -> str:
    return choices[zlib.crc32(name.encode()) % len(choices)]


def short(name: str) -> str:
    return name


def dotted(name: str) -> str:
    region = _pick(name, "eu-west-1", "eu-west-2", "us-east-1")
    return f"prod.commerce.{region}.settlement.{name}.reconciled-events.{_pick(name, 'v1', 'v2')}"


def changelog(name: str) -> str:
    return f"fraud-scoring-service-{name}-KSTREAM-AGGREGATE-STATE-STORE-00000000{_pick(name, '03', '17')}-changelog"


def uuid_suffix(name: str) -> str:
    return f"checkout-gateway-replies-{uuid.uuid5(uuid.NAMESPACE_OID, name)}"


def no_separators(name: str) -> str:
    return f"productioncommercesettlementplatform{re.sub(r'[._-]', '', name)}reconciledeventsstream"


def longest(name: str) -> str:
    """Return a name whose dead-letter topic has the longest name that Kafka allows."""
    return f"{'organisation.division.' * 5}{name}{'.department-team' * 9}"[: MAX_TOPIC_LENGTH - len("-dlq")]


LONG_NAMINGS: Final[tuple[Naming, ...]] = (dotted, changelog, uuid_suffix, no_separators, longest)


def renamed[T](value: T, naming: Naming, names: frozenset[str]) -> T:
    """Return a copy of any test data in which each string that is one of `names` follows the naming scheme."""

    def copy(item: Any) -> Any:
        if isinstance(item, Enum):
            return item
        if isinstance(item, str):
            prefix, name, suffix = _AFFIXES.fullmatch(item).groups()  # type: ignore[union-attr]
            return prefix + naming(name) + suffix if name in names else item
        if isinstance(item, TopicMap):
            return TopicMap.of(map(copy, item))
        if isinstance(item, Mapping):
            return {copy(key): copy(each) for key, each in item.items()}
        if isinstance(item, tuple | list | set | frozenset):
            return getattr(item, "_make", type(item))(map(copy, item))
        if is_dataclass(item) and not isinstance(item, type):
            old = {field.name: getattr(item, field.name) for field in fields(item) if field.init}
            new = {key: copy(each) for key, each in old.items()}
            return item if new == old else replace(item, **new)
        return item

    return value if naming is short else copy(value)
