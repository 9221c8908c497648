"""Reads JSON files that users write or edit, and reports syntax errors with their line and column."""

from __future__ import annotations

import json
from collections import Counter
from pathlib import Path
from typing import Any, Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.text_files import read_text

_SHOWN: Final = 80
"""The number of characters of an invalid object that an error quotes, so that the user can find it."""


def read_json(path: str | Path) -> object:
    """Read and parse a JSON file. Raises ConfigError that names the file and the location of the error."""
    return json_in(read_text(path), path)


def json_in(text: str, path: str | Path, *, numbers_as_text: bool = False) -> object:
    """Parse the text of a JSON file. Raises ConfigError that names `path` and the location of the error.

    With `numbers_as_text`, numbers are returned as strings exactly as written, such as `7.10` and `1e5`.
    """
    kinds: dict[str, Any] = {"parse_float": str, "parse_int": str} if numbers_as_text else {}
    try:
        document: object = json.loads(text, object_pairs_hook=_object, **kinds)
    except json.JSONDecodeError as error:
        place = f"line {error.lineno}, column {error.colno}"
        raise ConfigError(f"{path} is not valid JSON: {place}: {_lower(error.msg)}.") from None
    except _NamedTwice as error:
        raise ConfigError(f"{path}: {error}.") from None
    except RecursionError:
        raise ConfigError(f"{path} cannot be read: its lists or objects are nested too deeply.") from None
    except ValueError:
        raise ConfigError(f"{path} contains a number with too many digits.") from None
    return document


class _NamedTwice(ValueError):
    """Raised when an object has two keys with the same name, one of which would be silently ignored."""


def _object(pairs: list[tuple[str, object]]) -> dict[str, object]:
    """Build a dict from a JSON object's pairs, rejecting duplicate keys."""
    found = dict(pairs)
    if len(found) < len(pairs):
        ((twice, _),) = Counter(name for name, _ in pairs).most_common(1)
        raise _NamedTwice(f'"{twice}" appears twice in {json.dumps(found, ensure_ascii=False)[:_SHOWN]}')
    return found


def _lower(sentence: str) -> str:
    return sentence[:1].lower() + sentence[1:]
