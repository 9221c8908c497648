"""Masks sensitive fields or whole values of records before they are shown, copied or exported."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import lru_cache
from json.encoder import encode_basestring, encode_basestring_ascii
from typing import Any, Final

from ktui.adapters.common.decoded_text import DecodedText, RecordPart, TextForm
from ktui.adapters.common.exact_json import (
    DuplicateFieldError,
    dump_exact_json,
    parse_json,
    parse_json_last_wins,
)
from ktui.adapters.common.topic_patterns import matches
from ktui.adapters.parsing.json_field_syntax import parse_field_path
from ktui.adapters.parsing.json_fields import PathStep, RecursiveStep, WildcardStep
from ktui.frozen import frozen

MASK: Final = "***"
_WORD_SEPARATORS: Final = re.compile("[_-]")
_FLATTENED_NAME: Final = re.compile(r"[^.[\]]+")
_ELEMENTS: Final = re.compile(r"\[\*?\]")
_SPECIAL_CHARACTERS: Final = re.compile(r"""[][*?()"'\\|=<>{}!&%^~+,;]""")
"""The characters that a field name can contain only if it is quoted."""
_UNDECODED_ANY_KEYS: Final = {"@type", "value"}
"""The keys of a Protobuf Any whose type is unknown. Its value may contain any field."""

_ENVELOPE_KEYS: Final = {"schema", "payload"}
"""The keys of the envelope that Kafka Connect's JSON converter puts around a value."""
_LOSSY_FORMS: Final = (TextForm.PROTOBUF, TextForm.KAFKA, TextForm.MSGPACK, TextForm.COMMAND)
"""The forms whose bytes may hold more than their text shows."""
_CONTAINERS: Final = (dict, list)
_Header = tuple[str, bytes | None]
HiddenValues = Callable[[], Sequence[str] | None]
"""Returns the casefolded values that masks hide in a record, or None if they cannot be told apart."""


@frozen
class MaskRule:
    """A rule that masks a field, or the whole key or value, in the records of matching topics.

    `topic` is a pattern with * and ?. `field` is a JSON path such as `.card.number` or `..number` (see
    `parse_mask_path`), or None to mask everything. `part` selects the key or the value. Topics and fields match
    case-insensitively, and `card_number` also matches `cardNumber`, because masking too much does no harm.
    """

    topic: str
    field: str | None = None
    part: RecordPart = RecordPart.VALUE
    unmasked_headers: tuple[str, ...] = ()
    """The patterns of the headers that the rule leaves visible."""


class Masks:
    """The mask rules for all topics, and the logic that applies them.

    A field rule masks the whole value if it is not JSON or could not be decoded with its schema, because the
    field may be in it.
    """

    is_for_visitor = False
    source_headers: frozenset[str] = frozenset()
    """The names of the headers that give a record the masks of another topic."""

    def __init__(self, rules: Sequence[MaskRule] = ()) -> None:
        self.rules = tuple(rules)
        self._cached_rules = lru_cache(maxsize=4096)(self._find_rules)

    def _find_rules(self, topic: str, part: RecordPart) -> tuple[MaskRule, ...]:
        """Return the rules that apply to the keys or values of a topic."""
        return tuple(rule for rule in self.rules if rule.part is part and matches(rule.topic, topic))

    def rules_for(
        self, topic: str, part: RecordPart, headers: Sequence[_Header] = ()
    ) -> tuple[MaskRule, ...]:
        """Return the rules for a record's key or value. The subclass for dead letters uses `headers` to find
        more rules.
        """
        return self._cached_rules(topic, part)

    def mask_headers(
        self,
        topic: str,
        headers: tuple[_Header, ...],
        hidden_values: HiddenValues,
        *,
        is_tombstone: bool = False,
    ) -> tuple[_Header, ...]:
        """Return the headers to display. This returns them unchanged, and subclasses hide copies of masked data."""
        return headers

    def apply(
        self, reading: DecodedText, topic: str, part: RecordPart, headers: Sequence[_Header] = ()
    ) -> DecodedText:
        """Return a decoded key or value with the matching rules applied, or unchanged if no rule matches."""
        rules = self.rules_for(topic, part, headers)
        if not rules or reading.form is TextForm.NULL:
            return reading
        branch_names = frozenset() if reading.reader is None else reading.reader.branch_names
        first_names = branch_names and branch_names & {reading.type_name, reading.short_type}
        paths = _paths_to_mask(tuple([rule.field for rule in rules]), branch_names, first_names)
        if not paths or reading.note:
            return _mask_whole(reading)
        return _mask_underlying(_mask_fields(reading, paths), reading, paths)


NO_MASKS: Final = Masks()


def values_hidden_by(masked: DecodedText, reading: DecodedText) -> list[str] | None:
    """Return the casefolded strings and numbers that masking has removed, or None if the data is not decoded."""
    if reading.note:
        return None
    if not masked.is_masked:
        return []
    if masked.text == MASK and not reading.text.lstrip().startswith(("{", "[", '"')):
        return [reading.text.casefold()] if reading.text else []
    try:
        content = parse_json_last_wins(reading.text)
        shown = MASK if masked.text == MASK else parse_json_last_wins(masked.text)
        return [text.casefold() for text in _hidden_leaves(content, shown) if text]
    except ValueError, RecursionError:
        return None


def _hidden_leaves(content: object, shown: object) -> Iterator[str]:
    if isinstance(content, dict):
        for name, value in content.items():
            field = shown.get(name) if isinstance(shown, dict) else shown
            if field == MASK or isinstance(value, _CONTAINERS):
                yield from _hidden_leaves(value, field)
    elif isinstance(content, list):
        for index, value in enumerate(content):
            yield from _hidden_leaves(value, shown[index] if isinstance(shown, list) else shown)
    elif shown == MASK and content is not None and not isinstance(content, bool):
        yield content if isinstance(content, str) else dump_exact_json(content)
        if isinstance(content, str):  # A header can hold JSON with escapes.
            yield from {encode_basestring(content)[1:-1], encode_basestring_ascii(content)[1:-1]} - {content}
            if _is_embedded_json(content):
                with suppress(ValueError):
                    yield from _hidden_leaves(parse_json_last_wins(content), MASK)


@lru_cache(maxsize=1024)
def _paths_to_mask(
    fields: tuple[str | None, ...], branch_names: frozenset[str], first_names: frozenset[str]
) -> Sequence[tuple[PathStep, ...]]:
    """Return the paths of the rules' fields, or nothing if a rule masks everything.

    A path has further meanings if some of its steps name union branches, as in Avro's JSON encoding.
    """
    paths = [tuple(parse_mask_path(field or ".") or ()) for field in fields]
    if not all(paths):
        return ()
    return [variant for path in paths for variant in _skip_names(path, branch_names, first_names)]


@lru_cache(maxsize=1024)
def _skip_names(
    path: tuple[PathStep, ...], names: frozenset[str], first_names: frozenset[str]
) -> list[tuple[PathStep, ...]]:
    if not path:
        return [()]
    variants = [(path[0], *rest) for rest in _skip_names(path[1:], names, names)]
    for end in range(1, len(path) + 1):  # Without quotes, a full name takes several steps.
        if ".".join(map(str, path[:end])) in first_names:
            variants += _skip_names(path[end:], names, frozenset())
    return variants


def _mask_fields(reading: DecodedText, paths: Sequence[Sequence[PathStep]]) -> DecodedText:
    """Mask the fields at these paths, or everything if the fields cannot be located."""
    try:
        content, is_changed = _parse_content(reading.text)
        if not (isinstance(content, _CONTAINERS) and all(paths)):
            return _mask_whole(reading)
        if reading.form is TextForm.MSGPACK and any(_lacks_names(content, path) for path in paths):
            return _mask_whole(reading)
        for path in paths:
            is_changed |= _mask_document(content, path)
        text = dump_exact_json(content) if is_changed else reading.text
    except ValueError, RecursionError:
        return _mask_whole(reading)
    shows_bytes = not is_changed and not reading.compression and reading.form not in _LOSSY_FORMS
    return replace(reading, text=text, is_masked=is_changed, shows_bytes=shows_bytes, underlying=None)


def _mask_underlying(
    masked: DecodedText, reading: DecodedText, paths: Sequence[Sequence[PathStep]]
) -> DecodedText:
    """Also mask the JSON without logical types, so that neither form shows what the other hides."""
    if (read := reading.underlying) is None or masked.text == MASK:
        return masked

    def underlying() -> DecodedText:
        return _mask_fields(replace(reading, text=read()), paths)

    # A path such as `..value` can name a part of a logical type, which is displayed as one number.
    if not all(isinstance(step, str) for path in paths for step in path):
        masked = _mask_like(masked, underlying())
    return replace(masked, underlying=lambda: _mask_like(underlying(), masked).text)


def _mask_like(reading: DecodedText, other: DecodedText) -> DecodedText:
    """Hide what is hidden in another form of the same data."""
    if not other.is_masked:
        return reading
    try:
        text = dump_exact_json(
            _copy_masks(parse_json_last_wins(reading.text), parse_json_last_wins(other.text))
        )
    except ValueError, RecursionError:
        return _mask_whole(reading)
    return replace(reading, text=text, is_masked=True, shows_bytes=False)


def _copy_masks(content: object, other: object) -> object:
    if isinstance(content, dict) and isinstance(other, dict):
        return {name: _copy_masks(value, other.get(name)) for name, value in content.items()}
    if isinstance(content, list) and isinstance(other, list):
        return list(map(_copy_masks, content, other, strict=False))
    return MASK if content != other and MASK in str(other) else content


def _mask_whole(reading: DecodedText) -> DecodedText:
    """Return a copy of the decoded text that is masked entirely."""
    return replace(
        reading,
        text=MASK,
        form=TextForm.TEXT,
        is_masked=True,
        shows_bytes=False,
        inner=None,
        underlying=None,
    )


def _parse_content(text: str) -> tuple[Any, bool]:
    """Parse JSON, and also return whether duplicate fields were dropped. Raises ValueError if it is invalid.

    Only the last of the duplicates is kept, because a rule would not see the others.
    """
    try:
        return parse_json(text), False
    except DuplicateFieldError:
        return parse_json_last_wins(text), True


def _lacks_names(content: Any, steps: Sequence[PathStep]) -> bool:
    """Return whether a path leads into data without field names, where the masked field could be anywhere.

    Many MessagePack libraries write a struct as an array, or number its fields.
    """
    if content is None or not steps:
        return False
    first = steps[0].name if isinstance(steps[0], RecursiveStep) else steps[0]
    if isinstance(content, list):
        return any(_lacks_names(each, steps if isinstance(first, str) else steps[1:]) for each in content)
    if not isinstance(content, dict) or (isinstance(first, str) and any(map(str.isdecimal, content))):
        return True
    if isinstance(steps[0], RecursiveStep):
        named = set(_matching_keys(content, first))
        nested = (
            value for key, value in content.items() if key not in named and isinstance(value, dict | list)
        )
        if any(_lacks_names(value, steps) for value in nested):
            return True
    if first == "payload" and first not in content:
        return _lacks_names(content, steps[1:])
    return any(_lacks_names(content[key], steps[1:]) for key in _matching_keys(content, first))


def _mask_document(content: Any, steps: Sequence[PathStep]) -> bool:
    """Mask a path in a whole key or value. A path below `.payload` also holds if the envelope is switched off."""
    is_changed = _mask_path(content, steps)
    if len(steps) > 1 and str(steps[0]).casefold() == "payload" and "payload" not in content:
        is_changed |= _mask_path(content, steps[1:])
    return is_changed


def _mask_path(content: Any, steps: Sequence[PathStep]) -> bool:
    """Mask every value that the path matches, in place, and return whether anything was masked."""
    pair = content.keys() if isinstance(content, dict) and len(content) == 2 else None
    if pair == _UNDECODED_ANY_KEYS:
        content["value"] = MASK
        return True
    is_changed = False
    if pair == _ENVELOPE_KEYS:
        if isinstance(content["payload"], dict | list):
            is_changed = _mask_path(content["payload"], steps)
        # The payload is not an object, so the field cannot be located.
        elif content["payload"] is not None:
            content["payload"] = MASK
            is_changed = True
    first, *rest = steps
    if isinstance(first, RecursiveStep):
        for key in _matching_keys(content, WildcardStep.ELEMENT):
            if _is_embedded_json(content[key]) and _normalize_cached(first.name) in _normalize_name(
                content[key]
            ):
                content[key] = MASK
                is_changed = True
            is_changed |= _mask_path(content[key], steps)
        first = first.name
    if isinstance(content, list) and isinstance(first, str) and not first.isdecimal():
        # If the rule names a field but the value is a list, apply it to each element.
        for element in content:
            is_changed |= _mask_path(element, (first, *rest))
        return is_changed
    if isinstance(content, dict) and not isinstance(first, str) and rest:
        # The rule expects a list, but some producers write a single object instead.
        is_changed |= _mask_path(content, rest)
    for key in _matching_keys(content, first):
        # A wildcard over an object also visits the fields that the rule is not about.
        is_bystander = isinstance(content, dict) and not isinstance(first, str)
        is_changed |= _mask_field(content, key, rest, is_bystander=is_bystander)
    for key in content if isinstance(content, dict) else ():
        if "." in key or "[" in key:  # Loggers and Connect's Flatten write a whole path as one name.
            for remaining in _remaining_paths(key, tuple(steps)):
                is_changed |= _mask_field(content, key, remaining)
    return is_changed


def _mask_field(content: Any, key: Any, rest: Sequence[PathStep], *, is_bystander: bool = False) -> bool:
    """Mask the rest of a path inside a field, or else the whole field, and return whether anything was masked."""
    if rest and (_can_enter(content[key], rest[0]) or (is_bystander and not _is_embedded_json(content[key]))):
        return _mask_path(content[key], rest)
    content[key] = MASK
    return True


@lru_cache(maxsize=4096)
def _remaining_paths(flattened_name: str, steps: tuple[PathStep, ...]) -> frozenset[tuple[PathStep, ...]]:
    return frozenset(_steps_after(_FLATTENED_NAME.findall(flattened_name), _split_names(steps)))


@lru_cache(maxsize=1024)
def _split_names(steps: tuple[PathStep, ...]) -> tuple[PathStep, ...]:
    """Return a path in which each quoted name with dots has become several steps."""
    split: list[PathStep] = []
    for step in steps:
        split += (isinstance(step, str) and _FLATTENED_NAME.findall(step)) or [step]
    return tuple(split)


def _steps_after(names: Sequence[str], steps: tuple[PathStep, ...]) -> Iterator[tuple[PathStep, ...]]:
    """Yield what remains of a path for each way in which it matches the parts of a flattened name."""
    if not names:
        return
    first = steps[0]
    rest = steps[1:]
    if isinstance(first, RecursiveStep) or names[0].isdecimal():
        yield from _steps_after(names[1:], steps)
    name = first.name if isinstance(first, RecursiveStep) else first
    if not isinstance(name, str) and rest:
        yield from _steps_after(names, rest)
    if not isinstance(name, str) or _normalize_cached(name) == _normalize_cached(names[0]):
        if not rest or isinstance(rest[0], RecursiveStep) or all(map(str.isdecimal, names[1:])):
            yield rest
        if rest:
            yield from _steps_after(names[1:], rest)


def _can_enter(value: Any, step: PathStep) -> bool:
    """Return whether a path can continue in a value. Otherwise the value may be, or encode, the masked field."""
    if isinstance(value, list) and isinstance(step, str) and not step.isdecimal():
        return all(_can_enter(element, step) for element in value)
    if isinstance(value, dict) and value.keys() == {"base64"}:
        return step == "base64"
    return value is None or isinstance(value, _CONTAINERS)


def _is_embedded_json(value: Any) -> bool:
    """Return whether a value is a string of JSON, as outboxes write it, which may contain the masked field."""
    return isinstance(value, str) and value.lstrip().startswith(("{", "["))


def _matching_keys(content: Any, step: PathStep) -> Sequence[Any]:
    """Return the keys or indexes that a path step selects.

    An index selects all elements, because the next record may have them in a different order.
    """
    if isinstance(content, list):
        return range(len(content))
    if not isinstance(content, dict):
        return ()
    if not isinstance(step, str):
        return list(content)
    name = _normalize_cached(step)
    return [key for key in content if _normalize_cached(key) == name]


def _normalize_name(text: str) -> str:
    """Casefold a name and remove its underscores and hyphens."""
    return _WORD_SEPARATORS.sub("", text).casefold()


_normalize_cached: Final = lru_cache(maxsize=4096)(_normalize_name)
"""A cached version of `_normalize_name` for field names, which repeat."""


@lru_cache(maxsize=256)
def parse_mask_path(path: str) -> Sequence[PathStep] | None:
    """Parse a mask rule's field path into steps, or return None if it is invalid.

    The syntax is that of filters, except that more names are allowed without quotes and `*` matches all fields.
    """
    text = path if path.startswith((".", "[", "$")) else f".{path}"
    try:
        found, end = parse_field_path(text, 0)
    except ValueError:
        end = -1
    if end == len(text):
        return found.steps
    names = [name for name in _ELEMENTS.sub(".*", path.removeprefix("$")).split(".") if name]
    if ".." in path or any(name != "*" and _SPECIAL_CHARACTERS.search(name) for name in names):
        return None
    return [WildcardStep.ELEMENT if name == "*" else name for name in names]
