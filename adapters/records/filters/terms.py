"""Parsing of a single filter term: a condition on the key, value, a header, the time or a JSON field, or a
search text.

Texts are also searched for in the escaped forms that JSON libraries write.
"""

import re
from collections.abc import Callable
from datetime import tzinfo
from enum import Enum, auto
from functools import partial
from typing import Final, NamedTuple

from ktui.adapters.common.parsing.json_field_syntax import (
    NAME,
    QUOTED,
    parse_bare_literal,
    parse_field_path,
    unquote,
    unquote_json,
)
from ktui.adapters.common.parsing.json_fields import (
    FieldComparison,
    FieldExists,
    FieldPath,
    FieldRegexMatch,
    RecursiveStep,
)
from ktui.adapters.records.filters import conditions as c
from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.filters.json_escapes import escaped_variants
from ktui.adapters.records.filters.needles import regex_needles
from ktui.adapters.records.filters.operands import compile_regex, parse_partition_list
from ktui.adapters.records.filters.scanner import OPERATOR_FOLLOWS, FilterScanner, Operand
from ktui.adapters.records.filters.traces import parse_trace_id, trace_id_encodings
from ktui.adapters.records.keys import KeyFormat, key_bytes
from ktui.adapters.records.timestamps import parse_record_time_ms

_FIELD: Final = re.compile(
    r"(?i:(?P<name>key(?::(?P<form>\w+))?|value|partition|time|headers?\.(?P<header>[^\s=~^*!<>()]+)))"
    + OPERATOR_FOLLOWS
)
_HEADER: Final = re.compile(r"(?i:headers?)\.([^\s=~^*!<>()]+)(?=[\s)]|$)")
_TRACE: Final = re.compile(r"(?i:trace:id)" + OPERATOR_FOLLOWS)
_TOMBSTONE: Final = re.compile(r"(?i:tombstone)(?=[\s)]|&&|\|\||$)")
_PATH: Final = re.compile(r"[.\[]|\$[.\[]")
_BARE_PATH: Final = re.compile(
    rf"""(?![\d-]){NAME}(?:\.{NAME}|\.(?:{QUOTED})|\[(?:[^\]"']|{QUOTED})*\])*""" + OPERATOR_FOLLOWS
)
_KEY_PATH: Final = re.compile(rf"(?={_BARE_PATH.pattern})(?i:key)(?=[.\[])")
_STRUCTURED_KEY: Final = re.compile(r"(?:Struct)?\{")
_ITEM: Final = rf"""(?:{QUOTED}|[^\s,()"']+)"""
_IN_LIST: Final = re.compile(
    rf"(?i)(?P<name>[\w.$@:\[\]-]+)\s+(?P<not>not\s+)?in\s*\(\s*(?P<items>{_ITEM}(?:\s*,\s*{_ITEM})+)\s*\)"
)
"""A list of at least two values. Without a comma, the words are a search for text."""
_QUOTED_NAME: Final = re.compile(rf"({QUOTED}){OPERATOR_FOLLOWS}")
_JSON_PAIR: Final = re.compile(rf"""({QUOTED})\s*:\s*({QUOTED}|[^\s,)"'{{}}\[\]]+)\s*,?""")
_PARTITIONS: Final = re.compile(r"\d+(?:\s*[,-]\s*\d+)*(?![^\s)])")
_ZONE: Final = re.compile(r"(?!(?:and|or|not)$)[A-Za-z]{2,5}")
_MAX_TIME_WORDS: Final = 4
"""The maximum number of words in a time such as `2026-11-23 13:00 UTC`."""
_INVALID_IN_WORD: Final = re.compile(r"[=<>~!^|()\[\]{}\"'“”„\u2018\u2019«»≤≥≠]|^[&*]+$|[,;]$")
_OPERATOR_WORDS: Final = re.compile(r"(?i)(?:is|in|equals|contains|like|matches|between|before|after)\b")
_REGEX_SEARCH: Final = re.compile(r"(!?)~(?=\S)")
_WORD_START: Final = r"(?:(?<![0-9A-Za-z])|(?<=\\[nrt]))"
"""The start of a word, which in JSON can follow an escaped line break or tab."""
_WORD_END: Final = r"(?![0-9A-Za-z])"
_WILDCARD: Final = r'[^\s"]*'
_REST_OF_OPERAND: Final = re.compile(
    r"(?i)(?:[^\S \r\n]+(?!(?:and|or|not|tombstone)\b|headers?\.|\$?\.)"
    r"""[^\s=~<>!*^()\[\]"'&|]+(?![^\s)])(?!\s*[!*^]?[=~<>]))+"""
)
"""Plain words after a tab or a Unicode space. Those come from pasted data, so they continue an unquoted operand."""
_LEADING_SPACE: Final = re.compile(r"[^\s=~]+[=~]+([^\S \r\n])")
_TRAILING_SPACE: Final = re.compile(r"([^\S \r\n])\s*$")
_DIGIT: Final = re.compile(r"\d")
_RESERVED_NAME_HINTS: Final = {
    "offset": "to start at an offset, use :from +5000 or --from +5000; for a value field, write .offset",
    "timestamp": "to filter by record timestamp, use time>=…; for a value field, write .timestamp",
    "partitions": "to select partitions, use partition=0,4-6; for a value field, write .partitions",
    "header": "specify the header name, as in header.trace=abc; for a value field, write .header",
    "headers": "specify the header name, as in header.trace=abc; for a value field, write .headers",
    "topic": "list the topics after tail, e.g. order*,payments; for a value field, write .topic",
    "tombstone": "use tombstone or !tombstone without a value; for a value field, write .tombstone",
}


class TimeContext(NamedTuple):
    """The reference time for relative times, and the default time zone. A `zone` of None means the local zone."""

    at_ms: int
    zone: tzinfo | None


class TermEnd(Enum):
    """The kind of token that ended a term, which determines what may follow it."""

    OTHER = auto()
    WORD = auto()
    """Unquoted search text."""
    PATH = auto()
    """A field path without an operator."""
    OPERAND = auto()
    TEXT = auto()
    """An unquoted string compared with a field. The next word may be meant as part of the string."""
    NUMBER = auto()
    """A number or a time."""


class Term(NamedTuple):
    """A parsed filter term and the kind of token that ended it."""

    filter: Filter
    kind: TermEnd = TermEnd.OTHER


def parse_term(words: FilterScanner, now: TimeContext) -> Term:
    """Parse the next term of a filter. Raises ValueError with a user-facing message if it is invalid."""
    if (listed := words.take(_IN_LIST)) is not None:
        return _parse_in_list(listed, now)
    if words.peek(_STRUCTURED_KEY) is not None and (key := words.read_json()) is not None:
        return _make_term(c.KeyIs(_encode_utf8(key)), TermEnd.OPERAND)
    if words.take(_KEY_PATH) is not None:
        term = _parse_field_term(words, _parse_path(words, words.text), now)
        (condition,) = term.filter.conditions
        assert isinstance(condition, c.JsonCondition)
        return _make_term(c.KeyField(condition.expression), term.kind)
    if (field := words.take(_FIELD)) is not None:
        return _parse_record_term(words, field, now)
    if (header := words.take(_HEADER)) is not None:
        return _make_term(c.HasHeader(header[1]))
    if words.take(_TRACE) is not None:
        if words.read_operator() != "=":
            raise ValueError("trace:id only supports =, as in trace:id=4bf92f3577b34da6")
        return _make_term(trace_condition(_literal_text(words.read_operand("trace:id="))), TermEnd.OPERAND)
    if words.take(_TOMBSTONE) is not None:
        return _make_term(c.ValueIs(None))
    if words.peek(_PATH) is not None:
        return _parse_field_term(words, _parse_path(words, words.text), now)
    if (bare := words.take(_BARE_PATH)) is not None:
        return _parse_field_term(words, _parse_bare_path(words, bare[0].strip()), now)
    if (name := words.take(_QUOTED_NAME)) is not None:
        return _parse_field_term(words, FieldPath((unquote_json(name[1]),)), now)
    if (pair := words.take(_JSON_PAIR)) is not None:
        return _parse_json_pair(words, pair, now)
    if (search := words.take(_REGEX_SEARCH)) is not None:
        pattern = compile_regex(_literal_text(words.read_operand("~", is_pattern=True)))
        matches = _regex_condition(partial(c.AnyMatches, pattern=pattern), pattern)
        return _make_term(c.Negation(matches) if search[1] else matches)
    quoted = words.read_quoted()
    if quoted is not None:
        return _make_term(_substring_condition(c.AnyContains, unquote(quoted)))
    return _parse_search_word(words)


def _parse_in_list(listed: re.Match[str], now: TimeContext) -> Term:
    """Parse `NAME in (A, B)` as `NAME=A or NAME=B`."""
    name = listed["name"]
    items = [item[0] for item in re.finditer(_ITEM, listed["items"])]
    if name.lower() == "partition":
        return _parse_partition_term(FilterScanner(",".join(items)), "!=" if listed["not"] else "=")
    choices: list[c.Condition] = []
    for item in items:
        scanner = FilterScanner(f"{name}={item}")
        choices += parse_term(scanner, now).filter.conditions
        scanner.check_end()
    any_of = c.AnyOf(tuple(choices))
    return _make_term(c.Negation(any_of) if listed["not"] else any_of, TermEnd.OPERAND)


def trace_condition(text: str) -> c.Condition:
    """Build a condition that matches a trace or correlation ID in any known header.

    Raises ValueError if the ID is invalid.
    """
    trace_id = parse_trace_id(text)
    forms = tuple(c.HasTrace(trace_id, encoded) for encoded in trace_id_encodings(trace_id))
    return forms[0] if len(forms) == 1 else c.AnyOf(forms)


def _make_term(condition: c.Condition, kind: TermEnd = TermEnd.OTHER) -> Term:
    """Wrap a single condition in a `Term`."""
    return Term(Filter((condition,)), kind)


def _parse_search_word(scanner: FilterScanner) -> Term:
    """Parse an unquoted word as search text. Raises ValueError if it looks like a mistyped condition."""
    start = scanner.position
    word = scanner.read_word()
    is_list = scanner.depth and "," in word
    if not word or _INVALID_IN_WORD.search(word) or is_list:
        scanner.position = start
        scanner.fail('invalid syntax; quote text that contains operators, brackets or quotes, e.g. "a=b"')
    is_field = word.lower() in ("key", "value", "partition", "time") and scanner.peek(_OPERATOR_WORDS)
    if is_field or (word.lower() == "partition" and scanner.peek(_DIGIT)):
        scanner.fail(f"expected an operator such as = or ~ after {word}")
    condition = _wildcard_condition(word) if "*" in word else _substring_condition(c.AnyContains, word)
    return _make_term(condition, TermEnd.WORD)


def _wildcard_condition(word: str) -> c.Condition:
    """Build a condition that matches whole words, in which `*` stands for any text without spaces or quotes."""
    start = "" if word[0] == "*" else _WORD_START
    end = "" if word[-1] == "*" else _WORD_END
    forms = []
    for variant in escaped_variants(word):
        parts = [part for part in variant.split("*") if part]
        pattern = compile_regex(f"{start}{_WILDCARD.join(map(re.escape, parts))}{end}")
        forms.append(c.AnyMatches(_encode_utf8(max(parts, key=len)), pattern))
    return forms[0] if len(forms) == 1 else c.AnyOf(tuple(forms))


def _parse_record_term(scanner: FilterScanner, field: re.Match[str], now: TimeContext) -> Term:
    """Parse the operator and operand that follow `key`, `value`, `header.NAME`, `partition` or `time`."""
    operator = scanner.read_operator() or ""
    name = field["name"].lower()
    if name == "partition":
        return _parse_partition_term(scanner, operator)
    if name == "time":
        return _make_term(_parse_time_condition(scanner, operator, now), TermEnd.NUMBER)
    is_negated = operator in ("!=", "!~")
    base_operator = operator.removeprefix("!")
    allowed = ("=", "^=", "*=", "~") if name.startswith("key") else ("=", "*=", "~")
    label = field["name"]
    if base_operator not in allowed:
        raise ValueError(f"{label} supports =, !=, {', '.join(allowed[1:-1])} and ~, but not {operator}")
    operand = scanner.read_operand(f"{label}{operator}", is_pattern=base_operator == "~")
    if not operand.is_quoted and (rest := _REST_OF_OPERAND.match(scanner.text, scanner.position)):
        operand = Operand(operand.text + rest[0], is_quoted=False)
        scanner.position = rest.end()
    if not operand.is_quoted:
        _check_outer_spaces(scanner, field)
    if not operand.is_quoted and base_operator == "=":
        _check_exact_operand(scanner, label, operand.text)
    if name.startswith("key"):
        condition = _key_condition(base_operator, operand, field["form"])
    elif name == "value":
        condition = _value_condition(base_operator, operand)
    else:
        condition = _header_condition(field["header"], base_operator, operand)
    return _make_term(c.Negation(condition) if is_negated else condition, TermEnd.OPERAND)


def _check_outer_spaces(scanner: FilterScanner, field: re.Match[str]) -> None:
    """Raise ValueError if a tab or Unicode space beside the operand just read may be part of it."""
    text = scanner.text
    if space := _LEADING_SPACE.match(text, field.start()) or _TRAILING_SPACE.match(text, scanner.position):
        raise ValueError(
            f"the {field['name']} starts or ends with the whitespace U+{ord(space[1]):04X}; "
            "remove that character, or put the text in quotes to keep it"
        )


def _check_exact_operand(scanner: FilterScanner, name: str, word: str) -> None:
    """Raise ValueError if an unquoted operand of `=` has a wildcard or a trailing separator, or is itself a term."""
    if word[0] == "*" or word[-1] == "*":
        scanner.fail(
            f'{word}: wildcards are not supported; use {name}*=… for "contains", or "{word}" in quotes to '
            "match a literal *"
        )
    if word[-1] in ",;":
        scanner.fail(
            f'{word}: join conditions with "and", or quote the value if the "{word[-1]}" is part of it'
        )
    if _FIELD.match(word):
        scanner.fail(f'expected a value for {name} before {word}; use "" for an empty string')


def _parse_partition_term(scanner: FilterScanner, operator: str) -> Term:
    """Parse the list of a `partition=` term. Raises ValueError for any other operator."""
    if operator == "!=":
        raise ValueError("a partition list cannot be negated; list the partitions you want instead")
    if operator != "=":
        raise ValueError("partition only supports =, as in partition=0,4-6")
    listed = scanner.take(_PARTITIONS)
    text = listed[0] if listed is not None else scanner.read_operand("partition=").text
    return Term(Filter((), parse_partition_list(text)), TermEnd.NUMBER)


def _parse_time_condition(scanner: FilterScanner, operator: str, now: TimeContext) -> c.Condition:
    """Parse the operand of a `time` comparison into a time range condition."""
    if operator not in (">=", ">", "<", "<="):
        raise ValueError("time only supports >=, >, < and <=, as in time>=-5m")
    start = scanner.position
    quoted = scanner.read_quoted()
    at_ms = (
        _parse_unquoted_time(scanner, operator, now)
        if quoted is None
        else parse_record_time_ms(unquote(quoted), *now)
    )
    scanner.times.append((start, scanner.position, at_ms))
    if operator in (">", "<="):
        at_ms += 1
    return c.InTimeRange(since=at_ms) if operator[0] == ">" else c.InTimeRange(until=at_ms)


def _parse_unquoted_time(scanner: FilterScanner, operator: str, now: TimeContext) -> int:
    """Consume the longest run of words that forms a time, such as `2h ago`, and return it in epoch milliseconds."""
    tokens = [scanner.read_operand(f"time{operator}").text]
    ends = [scanner.position]
    while len(tokens) < _MAX_TIME_WORDS and (word := scanner.read_word()):
        tokens.append(word)
        ends.append(scanner.position)
    for count in range(len(tokens), 0, -1):
        try:
            at_ms = parse_record_time_ms(" ".join(tokens[:count]), *now)
        except ValueError:
            is_zone = count > 1 and ":" in tokens[count - 2] and _ZONE.fullmatch(tokens[count - 1])
            if count == 1 or is_zone:
                raise
        else:
            scanner.position = ends[count - 1]
            return at_ms
    raise AssertionError("the first word is either a valid time or an error")


def _key_condition(operator: str, operand: Operand, form: str | None) -> c.Condition:
    """Build the condition for a `key` term. `form` is an optional key format such as `int64`."""
    if form is not None and form not in set(KeyFormat):
        raise ValueError(f"unknown key format key:{form}; valid formats are {', '.join(KeyFormat)}")
    text = _literal_text(operand)
    if operator == "~":
        return c.KeyMatches(compile_regex(text))
    if operator == "=" and _is_null(operand) and form is None:
        return c.KeyIs(None)
    data = key_bytes(text, KeyFormat(form or KeyFormat.TEXT))
    if operator == "=":
        return c.KeyIs(data, KeyFormat(form or KeyFormat.TEXT))
    return c.KeyStarts(data) if operator == "^=" else c.KeyContains(data)


def _value_condition(operator: str, operand: Operand) -> c.Condition:
    """Build the condition for a `value` term."""
    text = _literal_text(operand)
    if operator == "~":
        pattern = compile_regex(text)
        return _regex_condition(partial(c.ValueMatches, pattern), pattern)
    if operator == "*=":
        return _substring_condition(c.ValueContains, text)
    return c.ValueIs(None if _is_null(operand) else _encode_utf8(text))


def _substring_condition(condition: Callable[[bytes], c.Condition], text: str) -> c.Condition:
    """Build a condition that matches the text or any of its JSON-escaped variants."""
    forms = tuple(condition(_encode_utf8(variant)) for variant in escaped_variants(text))
    return forms[0] if len(forms) == 1 else c.AnyOf(forms)


def _regex_condition(condition: Callable[[bytes], c.Condition], pattern: re.Pattern[str]) -> c.Condition:
    """Build a condition for each way in which JSON may store the text that every match of the pattern contains."""
    literal = max(regex_needles(pattern), default=b"")
    return _substring_condition(condition, literal.decode("utf-8", "surrogateescape"))


def _header_condition(name: str, operator: str, operand: Operand) -> c.Condition:
    """Build the condition for a `header.NAME` term that has an operator."""
    text = _literal_text(operand)
    if operator == "~":
        pattern = compile_regex(text)
        return _regex_condition(partial(c.HeaderMatches, name, pattern), pattern)
    if operator == "*=":
        return _substring_condition(partial(c.HeaderContains, name), text)
    return c.HeaderIs(name, _encode_utf8(text))


def _parse_path(scanner: FilterScanner, text: str) -> FieldPath:
    """Parse the JSON field path at the scanner's position and advance past it."""
    try:
        path, scanner.position = parse_field_path(text, scanner.position)
    except ValueError as error:
        scanner.fail(str(error))
    return path


def _parse_bare_path(scanner: FilterScanner, text: str) -> FieldPath:
    """Parse a value field path without a leading dot, such as `customer.name`.

    Raises ValueError with a hint if the name is reserved, such as `offset`.
    """
    path, end = parse_field_path(f".{text}", 0)
    first, *rest = path.steps
    if end <= len(text):
        scanner.fail(f'invalid field path {text}; for a field with this name, write .["{text}"]')
    if rest and first == "value":
        return FieldPath(tuple(rest))
    hint = _RESERVED_NAME_HINTS.get(str(first).lower())
    if hint is not None:
        scanner.fail(hint)
    return path


def _parse_field_term(scanner: FilterScanner, path: FieldPath, now: TimeContext) -> Term:
    """Parse the operator and operand after a JSON field path. Without an operator, the field only has to exist."""
    operator = scanner.read_operator()
    if operator is None:
        return _make_term(c.JsonCondition(FieldExists(path)), TermEnd.PATH)
    base_operator = operator.removeprefix("!") if operator == "!~" else operator
    if base_operator in ("~", "*=", "^="):
        operand = scanner.read_operand(operator, is_pattern=base_operator == "~")
        text = (
            unquote(operand.text) if operand.is_quoted and base_operator == "~" else _unescaped_text(operand)
        )
        source = {"~": text, "*=": re.escape(text), "^=": rf"\A{re.escape(text)}"}[base_operator]
        matches = FieldRegexMatch(path, compile_regex(source), is_opposite=operator == "!~")
        return _make_term(c.JsonCondition(matches), TermEnd.OPERAND)
    start = scanner.position
    operand = scanner.read_operand(operator)
    comparison = _build_comparison(scanner, path, "==" if operator == "=" else operator, operand, start, now)
    kind = (
        TermEnd.TEXT
        if isinstance(comparison.literal, str) and operand.text.lower() != "none"
        else TermEnd.NUMBER
    )
    return _make_term(c.JsonCondition(comparison), TermEnd.OPERAND if operand.is_quoted else kind)


def _build_comparison(
    scanner: FilterScanner, path: FieldPath, operator: str, operand: Operand, start: int, now: TimeContext
) -> FieldComparison:
    """Build the expression that compares a field with an operand. An error quotes the text from `start`."""
    if operand.is_quoted:
        return FieldComparison(path, operator, unquote_json(operand.text), zone=now.zone)
    try:
        literal = parse_bare_literal(operand.text, is_ordered=operator[0] in "<>")
    except ValueError as error:
        scanner.position = start
        scanner.fail(str(error))
    typed = "" if isinstance(literal, str) else operand.text
    return FieldComparison(path, operator, literal, typed=typed, zone=now.zone)


def _parse_json_pair(scanner: FilterScanner, pair: re.Match[str], now: TimeContext) -> Term:
    """Parse a pasted JSON pair such as `"status": "failed"` into a term that matches at any depth of the value."""
    path = FieldPath((RecursiveStep(unquote_json(pair[1])),))
    operand = Operand(pair[2], is_quoted=pair[2][0] in "\"'")
    comparison = _build_comparison(scanner, path, "==", operand, pair.start(2), now)
    return _make_term(c.JsonCondition(comparison), TermEnd.OPERAND)


def _is_null(operand: Operand) -> bool:
    """Return whether the operand is the unquoted word `null`."""
    return not operand.is_quoted and operand.text.lower() == "null"


def _literal_text(operand: Operand) -> str:
    """Return the text of an operand without its quotes, and without interpreting JSON escapes."""
    return unquote(operand.text) if operand.is_quoted else operand.text


def _unescaped_text(operand: Operand) -> str:
    """Return the text of an operand, interpreting JSON escapes if it is quoted."""
    return unquote_json(operand.text) if operand.is_quoted else operand.text


def _encode_utf8(text: str) -> bytes:
    return text.encode("utf-8", "surrogateescape")
