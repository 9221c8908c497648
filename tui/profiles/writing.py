"""Appends a new profile to `config.toml`, leaving the existing content unchanged."""

import tomllib
from collections.abc import Mapping
from pathlib import Path
from typing import Any

lazy import tomli_w

from ktui.adapters.common.atomic_file import write_atomically
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.text_files import decode_text_file, read_bytes


def add_profile(file: Path, name: str, settings: Mapping[str, Any]) -> None:
    """Append a profile to the configuration file, creating the file if needed.

    Settings can be strings, lists of strings, or tables of those. Raises ConfigError if the file cannot be
    written.
    """
    try:
        file.parent.mkdir(parents=True, mode=0o700, exist_ok=True)
        before = read_bytes(file) if file.exists() else b""
        newline = "\r\n" if b"\r\n" in before else "\n"
        gap = "\n\n" if before and not before.endswith(b"\n") else "\n"
        new = gap + tomli_w.dumps({"profiles": {name: settings}})
        after = before + new.replace("\n", newline).encode()
        tomllib.loads(decode_text_file(after, str(file)))
        write_atomically(file, after, mode=0o600)
    except (OSError, ValueError, RecursionError) as error:
        reason = getattr(error, "strerror", None) or str(error)
        raise ConfigError(f"{file}: cannot save profile {name}: {reason}") from None
