"""Reads JSON files that users write or edit, and reports syntax errors with their line and column."""

import json
from collections import Counter
from pathlib import Path
from typing import Any, Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.text_files import encoding_error, read_bytes

_EXCERPT_LENGTH: Final = 80
"""The number of characters of an invalid object that an error quotes, so that the user can find it."""


def read_json(path: str | Path) -> object:
    """Read and parse a JSON file. Raises ConfigError that names the file and the location of the error."""
    return parse_json_document(read_bytes(path), path)


def parse_json_document(
    text: str | bytes, path: str | Path, *, numbers_as_text: bool = False, has_secrets: bool = False
) -> object:
    """Parse the text of a JSON file. Raises ConfigError that names `path` and the location of the error.

    With `numbers_as_text`, numbers are returned as strings exactly as written, such as `7.10` and `1e5`.
    With `has_secrets`, no error quotes a value.
    """
    number_parsers: dict[str, Any] = {"parse_float": str, "parse_int": str} if numbers_as_text else {}
    try:
        document: object = json.loads(text, object_pairs_hook=_build_object, **number_parsers)
    except json.JSONDecodeError as error:
        location = f"line {error.lineno}, column {error.colno}"
        raise ConfigError(f"{path} is not valid JSON: {location}: {_syntax_problem(error)}.") from None
    except UnicodeDecodeError as error:
        raise encoding_error(error, str(path)) from None
    except _DuplicateKeyError as error:
        name, fields = error.args
        excerpt = "" if has_secrets else f" in {json.dumps(fields, ensure_ascii=False)[:_EXCERPT_LENGTH]}"
        raise ConfigError(f'{path}: "{name}" appears twice{excerpt}.') from None
    except RecursionError:
        raise ConfigError(f"{path} cannot be read: its lists or objects are nested too deeply.") from None
    except ValueError:
        raise ConfigError(f"{path} contains a number with too many digits.") from None
    return document


class _DuplicateKeyError(ValueError):
    """Raised with a repeated key and its object, because one of the values would be silently ignored."""


def _build_object(pairs: list[tuple[str, object]]) -> dict[str, object]:
    """Build a dict from a JSON object's pairs, rejecting duplicate keys."""
    fields = dict(pairs)
    if len(fields) < len(pairs):
        ((duplicate, _),) = Counter(name for name, _ in pairs).most_common(1)
        raise _DuplicateKeyError(duplicate, fields)
    return fields


def _syntax_problem(error: json.JSONDecodeError) -> str:
    """Return the parser's message, with the cause if it is a usual result of editing by hand."""
    message = error.msg[:1].lower() + error.msg[1:]
    if error.doc.startswith(("//", "/*", "#", "```"), error.pos):
        return f"{message}. Remove the comment or code fence"
    if error.doc.startswith(("]", "}"), error.pos) and error.doc[: error.pos].rstrip().endswith(","):
        return f"{message}. Remove the trailing comma"
    return message
