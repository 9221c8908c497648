"""How far a connector has come: of a sink the offsets of its group, of a source whatever it keeps."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.json_file import read_json
from ktui.adapters.connectors.secrets import without_logins
from ktui.adapters.routes.masked import masked
from ktui.frozen import frozen

_TOPIC, _PARTITION, _OFFSET = "kafka_topic", "kafka_partition", "kafka_offset"
_HIDDEN: Final = "://***@"
_TYPED: Final = re.compile(r"\s*(.+?)\s*:\s*(\d+)\s*=\s*(\d+)\s*")

Fields = frozenset[tuple[str, str]]


@frozen
class SourceOffset:
    """Both are JSON; an offset of None forgets that partition."""

    partition: Mapping[str, Any]
    offset: Mapping[str, Any] | None

    @property
    def where(self) -> str:
        """`orders:3` of a sink."""
        if self.partition.keys() == {_TOPIC, _PARTITION}:
            return f"{self.partition[_TOPIC]}:{self.partition[_PARTITION]}"
        return without_logins(_text(self.partition))

    @property
    def told(self) -> str:
        if self.offset is not None and self.offset.keys() == {_OFFSET}:
            return str(self.offset[_OFFSET])
        return "none" if self.offset is None else without_logins(_text(self.offset))

    @property
    def place(self) -> Fields:
        """Says which partition it is, in whatever order its fields stand."""
        return _fields(self.partition)

    def is_at(self, other: SourceOffset | None) -> bool:
        """Whether both go on from the same; None: there was none."""
        if self.offset is None or other is None or other.offset is None:
            return self.offset is None and (other is None or other.offset is None)
        return _fields(self.offset) == _fields(other.offset)

    @property
    def document(self) -> dict[str, Any]:
        """As workers tell and take it."""
        return {"partition": self.partition, "offset": self.offset}


def offsets_in(document: Any) -> tuple[SourceOffset, ...]:
    """LookupError, TypeError and the like for what is none."""
    return tuple(_offset(each["partition"], each["offset"]) for each in document["offsets"])


def read_offsets(path: str | Path) -> tuple[SourceOffset, ...]:
    """Of a file as `ktui connector offsets --json` writes it. ConfigError."""
    document = read_json(path)
    try:
        found = offsets_in(document)
    except (LookupError, TypeError, AttributeError):
        found = ()
    if not found:
        raise ConfigError(
            f'{path} contains no offsets. Expected {{"offsets": [{{"partition": {{…}}, "offset": {{…}}}}]}}.'
        )
    if _HIDDEN in json.dumps(document):
        raise ConfigError(
            f"{path} contains ***, a placeholder for hidden credentials. Replace it with the real value."
        )
    return found


def shown(offsets: Iterable[SourceOffset]) -> dict[str, Any]:
    """The document for others' eyes: the same, but for logins in its texts."""
    found: dict[str, Any] = json.loads(masked(json.dumps({"offsets": [each.document for each in offsets]})))
    return found


def parse_offsets(typed: Iterable[str]) -> Sequence[SourceOffset]:
    """TOPIC:PARTITION=OFFSET of a sink: what it reads next. ConfigError."""
    found: dict[Fields, SourceOffset] = {}
    for text in typed:
        match = _TYPED.fullmatch(text)
        if match is None:
            raise ConfigError(f"{text!r} is not a valid offset. Expected TOPIC:PARTITION=OFFSET.")
        partition = {_TOPIC: match[1], _PARTITION: int(match[2])}
        one = SourceOffset(partition, {_OFFSET: int(match[3])})
        if one.place in found:
            raise ConfigError(f"{one.where} has two offsets. Pass only one --offset for it.")
        found[one.place] = one
    return tuple(found.values())


def with_typed(offsets: Iterable[SourceOffset], typed: Iterable[SourceOffset]) -> tuple[SourceOffset, ...]:
    """Those of a file, but where others were typed: workers take the last one of each partition."""
    return tuple({each.place: each for each in (*offsets, *typed)}.values())


def _offset(partition: Mapping[str, Any], offset: Mapping[str, Any] | None) -> SourceOffset:
    return SourceOffset(dict(partition.items()), None if offset is None else dict(offset.items()))


def _fields(value: Mapping[str, Any]) -> Fields:
    """Workers take `"7"` for 7."""
    return frozenset((name, json.dumps(part, sort_keys=True).strip('"')) for name, part in value.items())


def _text(value: Mapping[str, Any]) -> str:
    """What each connector calls a partition and an offset is its own: `file=orders.csv`, `position=4096`."""
    return "  ".join(f"{name}={part}" for name, part in value.items())
