"""What must not be seen: fields and whole values of topics, replaced before anything is shown, copied or exported."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import replace
from functools import lru_cache
from typing import Any, Final

from ktui.adapters.common.decoded_text import Reading, RecordPart, TextForm
from ktui.adapters.common.exact_json import FieldTwice, exact_text, last_of_each, parse_json
from ktui.adapters.common.topic_patterns import matches
from ktui.adapters.typed.json_field_text import path_at
from ktui.adapters.typed.json_fields import Anywhere, Every, PathStep
from ktui.frozen import frozen

MASK: Final = "***"
_SPELLING: Final = re.compile("[_-]")
_ELEMENTS: Final = re.compile(r"\[\*?\]")
_NO_NAME: Final = re.compile(r"""[][*?()"'\\|=<>{}!&%^~+,;]""")
"""Signs that a name has in quotes only."""
_NOT_DECODED: Final = {"@type", "value"}
"""What Protobuf's Any has where its content is of a type that is not known: any field may be in that."""

_ENVELOPE: Final = {"schema", "payload"}
"""What Kafka Connect's JSON converter writes around a value."""
_Header = tuple[str, bytes | None]


@frozen
class MaskRule:
    """`topic`: a pattern with * and ?. `field`: a path in JSON such as `.card.number` or `..number`, see `steps_of`.

    Without a field the whole value (or key) is masked. `part` says which of the two is meant. Both hold in small and
    capital letters, and `card_number` is `cardNumber` too: what is masked too much does no harm.
    """

    topic: str
    field: str | None = None
    part: RecordPart = RecordPart.VALUE


class Masks:
    """The rules of all topics.

    A rule of a field masks the whole where the bytes are not JSON, and where they could not be decoded by the schema
    that they were written by: the field may be in there.
    """

    def __init__(self, rules: Sequence[MaskRule] = ()) -> None:
        self.rules = tuple(rules)
        self._of_topic = lru_cache(maxsize=4096)(self._matching)

    def _matching(self, topic: str, part: RecordPart) -> tuple[MaskRule, ...]:
        return tuple(rule for rule in self.rules if rule.part is part and matches(rule.topic, topic))

    def rules_of(self, topic: str, part: RecordPart, headers: Sequence[_Header] = ()) -> tuple[MaskRule, ...]:
        """`headers`: of a record; `LetterMasks` finds more rules by them."""
        return self._of_topic(topic, part)

    def shown_headers(self, topic: str, headers: tuple[_Header, ...]) -> tuple[_Header, ...]:
        """Without copies of what is masked."""
        return headers

    def applied(
        self, reading: Reading, topic: str, part: RecordPart, headers: Sequence[_Header] = ()
    ) -> Reading:
        """The same reading where no rule is about it."""
        rules = self.rules_of(topic, part, headers)
        if not rules or reading.form is TextForm.NULL:
            return reading
        paths = [steps_of(rule.field or ".") or None for rule in rules]  # a path without steps is the whole
        if None in paths or reading.note:
            return _whole(reading)
        try:
            content, is_changed = _content(reading.text)
            if not isinstance(content, dict | list):
                return _whole(reading)
            for path in paths:
                is_changed |= path is not None and _mask(content, path)
            text = exact_text(content) if is_changed else reading.text
        except (ValueError, RecursionError):
            return _whole(reading)
        shows_bytes = not is_changed and reading.form not in (TextForm.PROTOBUF, TextForm.KAFKA)
        return replace(reading, text=text, is_masked=is_changed, shows_bytes=shows_bytes)


NO_MASKS: Final = Masks()


def _whole(reading: Reading) -> Reading:
    return replace(reading, text=MASK, form=TextForm.TEXT, is_masked=True, shows_bytes=False)


def _content(text: str) -> tuple[Any, bool]:
    """Of fields of one name only the last, and whether that leaves something out: a rule sees no other. ValueError."""
    try:
        return parse_json(text), False
    except FieldTwice:
        return last_of_each(text), True


def _mask(content: Any, steps: Sequence[PathStep]) -> bool:
    """Replace what the path leads to, wherever it does; whether it leads anywhere."""
    if isinstance(content, dict) and content.keys() == _NOT_DECODED:
        content["value"] = MASK
        return True
    is_changed = False
    if isinstance(content, dict) and content.keys() == _ENVELOPE and steps[0] != "payload":
        if isinstance(content["payload"], dict | list):
            is_changed = _mask(content["payload"], steps)
        elif content["payload"] is not None:  # As a value that is not an object: the field cannot be told.
            content["payload"], is_changed = MASK, True
    first, *rest = steps
    if isinstance(first, Anywhere):
        for key in _keys(content, Every.ELEMENT):
            if _holds_json(content[key]) and _folded(first.name) in _fold(content[key]):
                content[key] = MASK
                is_changed = True
            is_changed |= _mask(content[key], steps)
        first = first.name
    if isinstance(content, list) and isinstance(first, str) and not first.isdecimal():
        # A list where the rule names a field at once: it is meant for each of its elements.
        for element in content:
            is_changed |= _mask(element, (first, *rest))
        return is_changed
    if isinstance(content, dict) and not isinstance(first, str) and rest:
        is_changed |= _mask(
            content, rest
        )  # One alone, where the rule names elements: some writers make no list.
    if isinstance(first, str) and rest and isinstance(rest[0], str):
        is_changed |= _mask(content, (f"{first}.{rest[0]}", *rest[1:]))  # Loggers write such names.
    for key in _keys(content, first):
        if rest and not _holds_json(content[key]):
            is_changed |= _mask(content[key], rest)
        else:
            content[key] = MASK
            is_changed = True
    return is_changed


def _holds_json(value: Any) -> bool:
    """Whether it is a text that has JSON in it, as outboxes write it: the field may be in there."""
    return isinstance(value, str) and value.lstrip().startswith(("{", "["))


def _keys(content: Any, step: PathStep) -> Sequence[Any]:
    """Where a step leads; an index to all elements, since the next record may have them in another order."""
    if isinstance(content, list):
        return range(len(content))
    if not isinstance(content, dict):
        return ()
    return [key for key in content if not isinstance(step, str) or _folded(key) == _folded(step)]


def _fold(text: str) -> str:
    return _SPELLING.sub("", text).casefold()


_folded: Final = lru_cache(maxsize=4096)(_fold)
"""For names, which come again."""


@lru_cache(maxsize=256)
def steps_of(path: str) -> Sequence[PathStep] | None:
    """A path as in filters, also with names that need quotes there, and `*` for all fields; None: it is not a path."""
    text = path if path.startswith((".", "[", "$")) else f".{path}"
    try:
        found, end = path_at(text, 0)
    except ValueError:
        end = -1
    if end == len(text):
        return found.steps
    names = [name for name in _ELEMENTS.sub(".*", path.removeprefix("$")).split(".") if name]
    if ".." in path or any(name != "*" and _NO_NAME.search(name) for name in names):
        return None
    return [Every.ELEMENT if name == "*" else name for name in names]
