"""Parsing of a single filter term: a condition on the key, value, a header, the time or a JSON field, or a
search text.
"""

from __future__ import annotations

import re
from datetime import tzinfo
from enum import Enum, auto
from typing import Final, NamedTuple

from ktui.adapters.records.filters import conditions as c
from ktui.adapters.records.filters.escaped import forms_of
from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.filters.filter_operands import compiled, partitions_of
from ktui.adapters.records.filters.filter_words import SIGN_FOLLOWS, Operand, Words
from ktui.adapters.records.filters.traces import typed_id, written_forms
from ktui.adapters.records.keys import KeyFormat, key_bytes
from ktui.adapters.records.typed_times import moment_ms
from ktui.adapters.typed.json_field_text import (
    NAME,
    QUOTED,
    literal_of_word,
    path_at,
    unquoted,
    unquoted_json,
)
from ktui.adapters.typed.json_fields import Anywhere, Compare, Exists, Expression, FieldPath, Matches

_FIELD: Final = re.compile(
    r"(?i:(?P<name>key(?::(?P<form>\w+))?|value|partition|time|headers?\.(?P<header>[^\s=~^*!<>()]+)))"
    + SIGN_FOLLOWS
)
_HEADER: Final = re.compile(r"(?i:headers?)\.([^\s=~^*!<>()]+)(?=[\s)]|$)")
_TRACE: Final = re.compile(r"(?i:trace:id)" + SIGN_FOLLOWS)
_TOMBSTONE: Final = re.compile(r"(?i:tombstone)(?=[\s)]|&&|\|\||$)")
_PATH: Final = re.compile(r"[.\[]|\$[.\[]")
_BARE_PATH: Final = re.compile(
    rf"""(?![\d-]){NAME}(?:\.{NAME}|\.(?:{QUOTED})|\[(?:[^\]"']|{QUOTED})*\])*""" + SIGN_FOLLOWS
)
_QUOTED_NAME: Final = re.compile(rf"({QUOTED}){SIGN_FOLLOWS}")
_JSON_PAIR: Final = re.compile(rf"""({QUOTED})\s*:\s*({QUOTED}|[^\s,)"'{{}}\[\]]+)\s*,?""")
_PARTITIONS: Final = re.compile(r"\d+(?:\s*[,-]\s*\d+)*(?![^\s)])")
_ZONE: Final = re.compile(r"(?!(?:and|or|not)$)[A-Za-z]{2,5}")
_MOST_OF_MOMENT: Final = 4
"""The maximum number of words in a time such as `2026-11-23 13:00 UTC`."""
_NO_WORD: Final = re.compile(r"[=<>~!^*|()\[\]{}\"'“”„\u2018\u2019«»≤≥≠]|^&+$|[,;]$")
_WORDS_FOR_SIGNS: Final = re.compile(r"(?i)(?:is|in|equals|contains|like|matches|between|before|after)\b")
_DIGIT: Final = re.compile(r"\d")
_ELSEWHERE: Final = {
    "key": "keys cannot be filtered by field; use key=K, key^=K, key*=K or key~REGEX",
    "offset": "to start at an offset, use --from or :from, e.g. +5000; for a value field, write .offset",
    "timestamp": "to filter by record timestamp, use time>=…; for a value field, write .timestamp",
    "partitions": "to select partitions, use partition=0,4-6; for a value field, write .partitions",
    "header": "specify the header name, as in header.trace=abc; for a value field, write .header",
    "headers": "specify the header name, as in header.trace=abc; for a value field, write .headers",
    "topic": "list the topics after tail, e.g. order*,payments; for a value field, write .topic",
    "tombstone": "use tombstone or !tombstone without a value; for a value field, write .tombstone",
}


class Now(NamedTuple):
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


def term_at(words: Words, now: Now) -> Term:
    """Parse the next term of a filter. Raises ValueError with a user-facing message if it is invalid."""
    if (field := words.take(_FIELD)) is not None:
        return _of_record(words, field, now)
    if (header := words.take(_HEADER)) is not None:
        return _one(c.HasHeader(header[1]))
    if words.take(_TRACE) is not None:
        if words.sign() != "=":
            raise ValueError("trace:id only supports =, as in trace:id=4bf92f3577b34da6")
        return _one(of_trace(_as_it_stands(words.operand("trace:id="))), TermEnd.OPERAND)
    if words.take(_TOMBSTONE) is not None:
        return _one(c.ValueIs(None))
    if words.sees(_PATH) is not None:
        return _of_field(words, _path(words, words.text))
    if (bare := words.take(_BARE_PATH)) is not None:
        return _of_field(words, _bare_path(words, bare[0].strip()))
    if (name := words.take(_QUOTED_NAME)) is not None:
        return _of_field(words, FieldPath((unquoted_json(name[1]),)))
    if (pair := words.take(_JSON_PAIR)) is not None:
        return _of_pair(words, pair)
    quoted = words.quoted()
    if quoted is not None:
        return _one(_containing(c.AnyContains, unquoted(quoted)))
    return _of_word(words)


def of_trace(text: str) -> c.Condition:
    """Build a condition that matches a trace or correlation ID in any known header.

    Raises ValueError if the ID is invalid.
    """
    wanted = typed_id(text)
    forms = tuple(c.HasTrace(wanted, written) for written in written_forms(wanted))
    return forms[0] if len(forms) == 1 else c.AnyOf(forms)


def _one(condition: c.Condition, kind: TermEnd = TermEnd.OTHER) -> Term:
    """Wrap a single condition in a `Term`."""
    return Term(Filter((condition,)), kind)


def _of_word(words: Words) -> Term:
    """Parse an unquoted word as search text. Raises ValueError if it looks like a mistyped condition."""
    start = words.position
    word = words.word()
    is_list = words.depth and "," in word
    if not word or _NO_WORD.search(word) or is_list:
        words.position = start
        words.fail('invalid syntax; quote text that contains operators, brackets or quotes, e.g. "a=b"')
    is_field = word.lower() in ("key", "value", "partition", "time") and words.sees(_WORDS_FOR_SIGNS)
    if is_field or (word.lower() == "partition" and words.sees(_DIGIT)):
        words.fail(f"expected an operator such as = or ~ after {word}")
    return _one(_containing(c.AnyContains, word), TermEnd.WORD)


def _of_record(words: Words, field: re.Match[str], now: Now) -> Term:
    """Parse the operator and operand that follow `key`, `value`, `header.NAME`, `partition` or `time`."""
    sign, name = words.sign() or "", field["name"].lower()
    if name == "partition":
        return _of_partition(words, sign)
    if name == "time":
        return _one(_time(words, sign, now), TermEnd.NUMBER)
    is_opposite = sign in ("!=", "!~")
    plain = sign.removeprefix("!")
    allowed = ("=", "^=", "*=", "~") if name.startswith("key") else ("=", "*=", "~")
    shown = field["name"]
    if plain not in allowed:
        raise ValueError(f"{shown} supports =, !=, {', '.join(allowed[1:-1])} and ~, but not {sign}")
    operand = words.operand(f"{shown}{sign}", is_pattern=plain == "~")
    if not operand.is_quoted and plain == "=":
        _check_plain(words, shown, operand.text)
    if name.startswith("key"):
        condition = _key(plain, operand, field["form"])
    elif name == "value":
        condition = _value(plain, operand)
    else:
        condition = _header(field["header"], plain, operand)
    return _one(c.Without(condition) if is_opposite else condition, TermEnd.OPERAND)


def _check_plain(words: Words, name: str, word: str) -> None:
    """Raise ValueError if an unquoted operand of `=` has a wildcard or a trailing separator, or is itself a term."""
    if word[0] == "*" or word[-1] == "*":
        words.fail(
            f'{word}: wildcards are not supported; use {name}*=… for "contains", or "{word}" in quotes to '
            "match a literal *"
        )
    if word[-1] in ",;":
        words.fail(
            f'{word}: join conditions with "and", or quote the value if the "{word[-1]}" is part of it'
        )
    if _FIELD.match(word):
        words.fail(f'expected a value for {name} before {word}; use "" for an empty string')


def _of_partition(words: Words, sign: str) -> Term:
    """Parse the list of a `partition=` term. Raises ValueError for any other operator."""
    if sign == "!=":
        raise ValueError("a partition list cannot be negated; list the partitions you want instead")
    if sign != "=":
        raise ValueError("partition only supports =, as in partition=0,4-6")
    listed = words.take(_PARTITIONS)
    text = listed[0] if listed is not None else words.operand("partition=").text
    return Term(Filter((), partitions_of(text)), TermEnd.NUMBER)


def _time(words: Words, sign: str, now: Now) -> c.Condition:
    """Parse the operand of a `time` comparison into a time range condition."""
    if sign not in (">=", ">", "<", "<="):
        raise ValueError("time only supports >=, >, < and <=, as in time>=-5m")
    quoted = words.quoted()
    at_ms = _moment(words, sign, now) if quoted is None else moment_ms(unquoted(quoted), *now)
    if sign in (">", "<="):
        at_ms += 1
    return c.Within(since=at_ms) if sign[0] == ">" else c.Within(until=at_ms)


def _moment(words: Words, sign: str, now: Now) -> int:
    """Consume the longest run of words that forms a time, such as `2h ago`, and return it in epoch milliseconds."""
    read = [words.operand(f"time{sign}").text]
    ends = [words.position]
    while len(read) < _MOST_OF_MOMENT and (word := words.word()):
        read.append(word)
        ends.append(words.position)
    for count in range(len(read), 0, -1):
        try:
            at_ms = moment_ms(" ".join(read[:count]), *now)
        except ValueError:
            is_zone = count > 1 and ":" in read[count - 2] and _ZONE.fullmatch(read[count - 1])
            if count == 1 or is_zone:
                raise
        else:
            words.position = ends[count - 1]
            return at_ms
    raise AssertionError("the first word alone is a moment, or refused")


def _key(sign: str, operand: Operand, form: str | None) -> c.Condition:
    """Build the condition for a `key` term. `form` is an optional key format such as `int64`."""
    if form is not None and form not in set(KeyFormat):
        raise ValueError(f"unknown key format key:{form}; valid formats are {', '.join(KeyFormat)}")
    text = _as_it_stands(operand)
    if sign == "~":
        return c.KeyMatches(compiled(text))
    if sign == "=" and _is_null(operand) and form is None:
        return c.KeyIs(None)
    data = key_bytes(text, KeyFormat(form or KeyFormat.TEXT))
    if sign == "=":
        return c.KeyIs(data)
    return c.KeyStarts(data) if sign == "^=" else c.KeyContains(data)


def _value(sign: str, operand: Operand) -> c.Condition:
    """Build the condition for a `value` term."""
    text = _as_it_stands(operand)
    if sign == "~":
        return c.ValueMatches(compiled(text))
    if sign == "*=":
        return _containing(c.ValueContains, text)
    return c.ValueIs(None if _is_null(operand) else _bytes(text))


def _containing(condition: type[c.AnyContains | c.ValueContains], text: str) -> c.Condition:
    """Build a condition that matches the text or any of its JSON-escaped variants."""
    forms = tuple(condition(_bytes(one)) for one in forms_of(text))
    return forms[0] if len(forms) == 1 else c.AnyOf(forms)


def _header(name: str, sign: str, operand: Operand) -> c.Condition:
    """Build the condition for a `header.NAME` term that has an operator."""
    text = _as_it_stands(operand)
    if sign == "~":
        return c.HeaderMatches(name, compiled(text))
    return c.HeaderContains(name, _bytes(text)) if sign == "*=" else c.HeaderIs(name, _bytes(text))


def _path(words: Words, text: str) -> FieldPath:
    """Parse the JSON field path at the scanner's position and advance past it."""
    try:
        path, words.position = path_at(text, words.position)
    except ValueError as error:
        words.fail(str(error))
    return path


def _bare_path(words: Words, text: str) -> FieldPath:
    """Parse a value field path without a leading dot, such as `customer.name`.

    Raises ValueError with a hint if the name is reserved, such as `offset`.
    """
    path, end = path_at(f".{text}", 0)
    first, *rest = path.steps
    if end <= len(text):
        words.fail(f'invalid field path {text}; for a field with this name, write .["{text}"]')
    if rest and first == "value":
        return FieldPath(tuple(rest))
    elsewhere = _ELSEWHERE.get(str(first).lower())
    if elsewhere is not None:
        words.fail(elsewhere)
    return path


def _of_field(words: Words, path: FieldPath) -> Term:
    """Parse the operator and operand after a JSON field path. Without an operator, the field only has to exist."""
    sign = words.sign()
    if sign is None:
        return _one(c.JsonHolds(Exists(path)), TermEnd.PATH)
    plain = sign.removeprefix("!") if sign == "!~" else sign
    if plain in ("~", "*=", "^="):
        operand = words.operand(sign, is_pattern=plain == "~")
        text = unquoted(operand.text) if operand.is_quoted and plain == "~" else _as_json_means(operand)
        source = {"~": text, "*=": re.escape(text), "^=": rf"\A{re.escape(text)}"}[plain]
        matches = Matches(path, compiled(source), is_opposite=sign == "!~")
        return _one(c.JsonHolds(matches), TermEnd.OPERAND)
    start = words.position
    operand = words.operand(sign)
    expression, kind = _comparison(words, path, "==" if sign == "=" else sign, operand, start)
    return _one(c.JsonHolds(expression), kind)


def _comparison(
    words: Words, path: FieldPath, sign: str, operand: Operand, start: int
) -> tuple[Expression, TermEnd]:
    """Build the expression that compares a field with an operand, and return it with the kind of the operand."""
    if operand.is_quoted:
        return Compare(path, sign, unquoted_json(operand.text)), TermEnd.OPERAND
    try:
        literal = literal_of_word(operand.text, is_ordered=sign[0] in "<>")
    except ValueError as error:
        words.position = start
        words.fail(str(error))
    return Compare(path, sign, literal), TermEnd.TEXT if isinstance(literal, str) else TermEnd.NUMBER


def _of_pair(words: Words, pair: re.Match[str]) -> Term:
    """Parse a pasted JSON pair such as `"status": "failed"` into a term that matches at any depth of the value."""
    try:
        literal = (
            unquoted_json(pair[2]) if pair[2][0] in "\"'" else literal_of_word(pair[2], is_ordered=False)
        )
    except ValueError as error:
        words.fail(str(error))
    name = Anywhere(unquoted_json(pair[1]))
    return _one(c.JsonHolds(Compare(FieldPath((name,)), "==", literal)), TermEnd.OPERAND)


def _is_null(operand: Operand) -> bool:
    """Return whether the operand is the unquoted word `null`."""
    return not operand.is_quoted and operand.text.lower() == "null"


def _as_it_stands(operand: Operand) -> str:
    """Return the text of an operand without its quotes, and without interpreting JSON escapes."""
    return unquoted(operand.text) if operand.is_quoted else operand.text


def _as_json_means(operand: Operand) -> str:
    """Return the text of an operand, interpreting JSON escapes if it is quoted."""
    return unquoted_json(operand.text) if operand.is_quoted else operand.text


def _bytes(text: str) -> bytes:
    return text.encode("utf-8", "surrogateescape")
