"""Finds the line of a setting in a TOML file. The parser reports lines only for syntax errors."""

import re
import tomllib
from collections.abc import Iterator
from typing import Final

Path = tuple[str, ...]

_SECTION: Final = re.compile(r"\s*\[{1,2}(?P<name>[^\[\]#]+)\]{1,2}\s*(?:#.*)?$")
_KEY: Final = re.compile(r"""\s*(?P<key>(?:[\w.\- ]|"[^"]*"|'[^']*')+?)\s*=""")


def find_setting_line(text: str, path: Path) -> int | None:
    """Return the 1-based line on which a setting or its nearest enclosing table begins, or None if it is not found."""
    target = _join_path(path)  # A dotted name compares the same with or without quotes.
    best: tuple[int, int] | None = None
    for number, setting_path in _scan_settings(text):
        name = _join_path(setting_path)
        if target.startswith(name) and (best is None or len(name) > best[0]):
            best = (len(name), number)
    return best[1] if best else None


def _join_path(path: Path) -> str:
    """Join a key path with a dot after every part, so that prefixes match only at whole parts."""
    return "".join(f"{part}." for part in path)


def _scan_settings(text: str) -> Iterator[tuple[int, Path]]:
    """Yield the line number and full key path of each table header and assignment."""
    section: Path = ()
    for number, line in enumerate(text.split("\n"), start=1):
        if (match := _SECTION.match(line)) is not None:
            section = _split_key(match["name"])
            yield number, section
        elif (match := _KEY.match(line)) is not None:
            yield number, (*section, *_split_key(match["key"]))


def _split_key(key: str) -> Path:
    """Split a dotted TOML key into its parts, honouring quotes. Returns an empty tuple if the key is invalid."""
    parts: list[str] = []
    try:
        inner: object = tomllib.loads(f"{key.strip()} = 0")
    except tomllib.TOMLDecodeError:
        return ()
    while isinstance(inner, dict):
        name, inner = next(iter(inner.items()))
        parts.append(name)
    return tuple(parts)
