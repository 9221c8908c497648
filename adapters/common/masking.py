"""Masks sensitive fields or whole values of records before they are shown, copied or exported."""

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import lru_cache
from itertools import repeat
from json.encoder import encode_basestring, encode_basestring_ascii
from typing import Any, Final, NamedTuple

lazy from msgspec import Raw, json

from ktui.adapters.common.decoded_text import DecodedText, RecordPart, TextForm
from ktui.adapters.common.exact_json import (
    DuplicateFieldError,
    ExactFloat,
    dump_exact_json,
    parse_json,
    parse_json_last_wins,
)
from ktui.adapters.common.parsing.json_field_syntax import parse_field_path
from ktui.adapters.common.parsing.json_fields import PathStep, RecursiveStep, WildcardStep
from ktui.adapters.common.topic_patterns import matches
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
_MAX_CONTAINERS: Final = 300
"""The number of objects and lists up to which JSON is certain not to be nested too deeply to display."""
type _Paths = Sequence[tuple[PathStep, ...]]
_Header = tuple[str, bytes | None]
type HiddenValues = Callable[[], Sequence[str] | None]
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
        return _apply_rules(self.rules_for(topic, part, headers), reading, [])


NO_MASKS: Final = Masks()


class MaskedText(NamedTuple):
    """The text of a key or value after masking."""

    text: str
    removed: Sequence[object] | None
    """The values of the masked fields, or None if the whole text is masked."""


def mask_texts(
    rules: Sequence[MaskRule], like: DecodedText, texts: Sequence[str | bytes]
) -> list[MaskedText | None]:
    """Mask texts that are read like another one. None stands for an unusual text, which needs `Masks.apply`."""
    paths = _paths_for(rules, like)
    if not paths:
        return [MaskedText(MASK, None)] * len(texts)
    has_underlying = like.reader is not None and like.reader.read_underlying is not None
    if not all(paths) or (has_underlying and _may_enter_logical_types(paths)):
        return [None] * len(texts)
    decode = json.Decoder(float_hook=ExactFloat).decode
    encode = json.Encoder(enc_hook=lambda number: Raw(number.text)).encode

    def mask(data: str | bytes) -> MaskedText | None:
        text = data if isinstance(data, str) else data.decode()
        if len(text) > _MAX_CONTAINERS and text.count("{") + text.count("[") > _MAX_CONTAINERS:
            return None
        if not isinstance(content := decode(text), _CONTAINERS):
            return None
        removed: list[object] = []
        _mask_document(content, paths, removed)
        masked = encode(content).decode()
        if not removed and masked != text:
            parse_json(text)  # The text may have a duplicate field, which no rule has seen.
        return MaskedText(masked if removed else text, removed)

    results: list[MaskedText | None] = []
    for text in texts:
        try:
            results.append(mask(text))
        except ValueError, RecursionError:
            results.append(None)
    return results


def find_hidden_values(rules: Sequence[MaskRule], reading: DecodedText) -> MaskedText | None:
    """Return the masked text with everything that it lacks, or None if the rules cannot locate that."""
    removed: list[object] = []
    masked = _apply_rules(rules, reading, removed)
    if reading.note or (masked.text == MASK and all(rule.field for rule in rules)):
        return None
    if masked.text != MASK:
        return MaskedText(masked.text, removed)
    if not reading.text.lstrip().startswith(("{", "[", '"')):
        return MaskedText(MASK, [reading.text])
    try:
        return MaskedText(MASK, [parse_json_last_wins(reading.text)])
    except ValueError, RecursionError:
        return None


def quotable_texts(removed: Sequence[object]) -> list[str] | None:
    """Return the casefolded strings and numbers in masked values, or None if they cannot be listed."""
    texts: list[str] = []
    try:
        _add_leaves(removed, texts)
    except ValueError, RecursionError:
        return None
    return texts


def _add_leaves(values: Iterable[object], texts: list[str]) -> None:
    for value in values:
        if isinstance(value, str):
            if value and value != MASK:
                texts.append(value.casefold())
            if len(escaped := encode_basestring_ascii(value)) > len(value) + 2:  # A header can hold JSON.
                texts += {escaped[1:-1].casefold(), encode_basestring(value)[1:-1].casefold()}
            if _is_embedded_json(value):
                with suppress(ValueError):
                    _add_leaves([parse_json_last_wins(value)], texts)
        elif isinstance(value, _CONTAINERS):
            _add_leaves(value.values() if isinstance(value, dict) else value, texts)
        elif value is not None and not isinstance(value, bool):
            texts.append(dump_exact_json(value).casefold())


def _apply_rules(rules: Sequence[MaskRule], reading: DecodedText, removed: list[object]) -> DecodedText:
    """Mask a reading. Like the functions that it calls, this adds the value of each masked field to `removed`."""
    if not rules or reading.form is TextForm.NULL:
        return reading
    paths = _paths_for(rules, reading)
    if not paths or reading.note:
        return _mask_whole(reading)
    return _mask_underlying(_mask_fields(reading, paths, removed), reading, paths, removed)


def _paths_for(rules: Sequence[MaskRule], reading: DecodedText) -> _Paths:
    branch_names = frozenset() if reading.reader is None else reading.reader.branch_names
    first_names = branch_names and branch_names & {reading.type_name, reading.short_type}
    return _paths_to_mask(tuple([rule.field for rule in rules]), branch_names, first_names)


@lru_cache(maxsize=1024)
def _paths_to_mask(
    fields: tuple[str | None, ...], branch_names: frozenset[str], first_names: frozenset[str]
) -> _Paths:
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


def _mask_fields(reading: DecodedText, paths: _Paths, removed: list[object]) -> DecodedText:
    """Mask the fields at these paths, or everything if the fields cannot be located."""
    try:
        content, has_duplicates = _parse_content(reading.text)
        if not (isinstance(content, _CONTAINERS) and all(paths)):
            return _mask_whole(reading)
        if reading.form is TextForm.MSGPACK and any(_lacks_names(content, path) for path in paths):
            return _mask_whole(reading)
        _mask_document(content, paths, removed)
        is_changed = has_duplicates or bool(removed)
        text = dump_exact_json(content) if is_changed else reading.text
    except ValueError, RecursionError:
        return _mask_whole(reading)
    shows_bytes = not is_changed and not reading.compression and reading.form not in _LOSSY_FORMS
    return replace(reading, text=text, is_masked=is_changed, shows_bytes=shows_bytes, underlying=None)


def _mask_underlying(
    masked: DecodedText, reading: DecodedText, paths: _Paths, removed: list[object]
) -> DecodedText:
    """Also mask the JSON without logical types, so that neither form shows what the other hides."""
    if (read := reading.underlying) is None or masked.text == MASK:
        return masked

    def underlying() -> DecodedText:
        return _mask_fields(replace(reading, text=read()), paths, [])

    if _may_enter_logical_types(paths):
        masked = _mask_like(masked, underlying(), removed)
    return replace(masked, underlying=lambda: _mask_like(underlying(), masked, []).text)


def _may_enter_logical_types(paths: _Paths) -> bool:
    """Return whether a path, such as `..value`, can name a part of a logical type that is displayed as one number."""
    return not all(isinstance(step, str) for path in paths for step in path)


def _mask_like(reading: DecodedText, other: DecodedText, removed: list[object]) -> DecodedText:
    """Hide what is hidden in another form of the same data."""
    if not other.is_masked:
        return reading
    try:
        text = dump_exact_json(
            _copy_masks(parse_json_last_wins(reading.text), parse_json_last_wins(other.text), removed)
        )
    except ValueError, RecursionError:
        return _mask_whole(reading)
    return replace(reading, text=text, is_masked=True, shows_bytes=False)


def _copy_masks(content: object, other: object, removed: list[object]) -> object:
    if isinstance(content, dict) and isinstance(other, dict):
        return {name: _copy_masks(value, other.get(name), removed) for name, value in content.items()}
    if isinstance(content, list) and isinstance(other, list):
        return list(map(_copy_masks, content, other, repeat(removed), strict=False))
    if content == other or MASK not in str(other):
        return content
    removed.append(content)
    return MASK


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


def _mask_document(content: Any, paths: _Paths, removed: list[object]) -> None:
    """Mask paths in a whole key or value. A path below `.payload` also holds if the envelope is switched off."""
    for steps in paths:
        _mask_path(content, steps, removed)
        if len(steps) > 1 and str(steps[0]).casefold() == "payload" and "payload" not in content:
            _mask_path(content, steps[1:], removed)


def _mask_path(content: Any, steps: tuple[PathStep, ...], removed: list[object]) -> None:
    """Mask every value that the path matches, in place."""
    if not isinstance(content, _CONTAINERS):
        return
    pair = content.keys() if isinstance(content, dict) and len(content) == 2 else None
    if pair == _UNDECODED_ANY_KEYS:
        _mask_value(content, "value", removed)
        return
    if pair == _ENVELOPE_KEYS and isinstance(content, dict):
        if isinstance(content["payload"], _CONTAINERS):
            _mask_path(content["payload"], steps, removed)
        # The payload is not an object, so the field cannot be located.
        elif content["payload"] is not None:
            _mask_value(content, "payload", removed)
    first = steps[0]
    if isinstance(first, RecursiveStep):
        for key in _matching_keys(content, WildcardStep.ELEMENT):
            value = content[key]
            if _is_embedded_json(value) and _normalize_cached(first.name) in _normalize_name(value):
                _mask_value(content, key, removed)
            _mask_path(value, steps, removed)
        first = first.name
    if isinstance(content, dict):
        if not isinstance(first, str) and len(steps) > 1:
            # The rule expects a list, but some producers write a single object instead.
            _mask_path(content, steps[1:], removed)
        for key, rest, is_bystander in _fields_to_mask(tuple(content), steps):
            _mask_field(content, key, rest, removed, is_bystander=is_bystander)
    elif isinstance(first, str) and not first.isdecimal():
        # If the rule names a field but the value is a list, apply it to each element.
        for element in content:
            _mask_path(element, (first, *steps[1:]), removed)
    else:
        for index in range(len(content)):
            _mask_field(content, index, steps[1:], removed)


@lru_cache(maxsize=256)
def _fields_to_mask(
    names: tuple[str, ...], steps: tuple[PathStep, ...]
) -> list[tuple[str, tuple[PathStep, ...], bool]]:
    """Return the fields of an object that a path enters, each with the rest of the path and whether it is a bystander.

    The objects of a topic repeat their names.
    """
    first = steps[0].name if isinstance(steps[0], RecursiveStep) else steps[0]
    # A wildcard over an object also visits the fields that the rule is not about.
    is_bystander = not isinstance(first, str)
    fields = [(key, steps[1:], is_bystander) for key in _matching_keys(dict.fromkeys(names), first)]
    for key in names:
        if "." in key or "[" in key:  # Loggers and Connect's Flatten write a whole path as one name.
            fields += [(key, rest, False) for rest in _remaining_paths(key, steps)]
    return fields


def _mask_field(
    content: Any, key: Any, rest: tuple[PathStep, ...], removed: list[object], *, is_bystander: bool = False
) -> None:
    """Mask the rest of a path inside a field, or else the whole field."""
    if rest and (_can_enter(content[key], rest[0]) or (is_bystander and not _is_embedded_json(content[key]))):
        _mask_path(content[key], rest, removed)
    else:
        _mask_value(content, key, removed)


def _mask_value(content: Any, key: Any, removed: list[object]) -> None:
    removed.append(content[key])
    content[key] = MASK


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
