"""Appends a new profile to `config.toml`, leaving the existing content unchanged."""

from __future__ import annotations

import json
import re
import tomllib
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, Final

from ktui.adapters.common.atomic_file import write_atomically
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.text_files import decode_text_file, is_utf_16, read_bytes

_BARE_KEY: Final = re.compile(r"[A-Za-z0-9_-]+")


def add_profile(file: Path, name: str, settings: Mapping[str, Any]) -> None:
    """Append a profile to the configuration file, creating the file if needed.

    Settings can be strings, lists of strings, or tables of those. Raises ConfigError if the file cannot be
    written.
    """
    try:
        file.parent.mkdir(parents=True, mode=0o700, exist_ok=True)
        before = read_bytes(file) if file.exists() else b""
        if is_utf_16(before):
            before = decode_text_file(before, str(file)).encode()
        newline = "\r\n" if b"\r\n" in before else "\n"
        new = ("\n" if before and not before.endswith(b"\n") else "") + _format_profile(name, settings)
        after = before + new.replace("\n", newline).encode()
        tomllib.loads(decode_text_file(after, str(file)))
        write_atomically(file, after, mode=0o600)
    except (OSError, ValueError, RecursionError) as error:
        reason = getattr(error, "strerror", None) or str(error)
        raise ConfigError(f"{file}: cannot save profile {name}: {reason}") from None


def _format_profile(name: str, settings: Mapping[str, Any]) -> str:
    """Return the TOML text of a profile, starting with a blank line."""
    return "\n" + "\n".join(_section_lines(f"profiles.{_format_key(name)}", settings)) + "\n"


def _section_lines(section: str, settings: Mapping[str, Any]) -> Iterator[str]:
    """Yield the TOML lines of a section. A profile's own tables become subsections, and deeper ones are inline."""
    yield f"[{section}]"
    tables = {}
    for name, value in settings.items():
        if isinstance(value, dict) and section.count(".") == 1:
            tables[name] = value
        else:
            yield f"{_format_key(name)} = {_format_value(value)}"
    for name, table in tables.items():
        yield from _section_lines(f"{section}.{_format_key(name)}", table)


def _format_value(value: Any) -> str:
    """Format a value as TOML. Strings, lists and booleans have the same syntax as in JSON."""
    if isinstance(value, dict):
        inner = ", ".join(f"{_format_key(name)} = {_format_value(item)}" for name, item in value.items())
        return f"{{ {inner} }}"
    return json.dumps(value, ensure_ascii=False)


def _format_key(name: str) -> str:
    """Format a TOML key, quoting it if necessary."""
    return name if _BARE_KEY.fullmatch(name) else json.dumps(name, ensure_ascii=False)
