"""The configuration of a connector in a file: JSON as it is sent to workers, or properties."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.java_properties import read_properties
from ktui.adapters.common.json_file import json_in, read_json
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.text_files import read_text
from ktui.adapters.connectors.configuration import Values
from ktui.adapters.connectors.model import PAUSED, RUNNING, STOPPED

_INITIAL_STATE: Final = "initial_state"
INITIAL_STATES: Final = (RUNNING, PAUSED, STOPPED)
_BEFORE_JSON: Final = re.compile(r"(?:\s*+(?://|#|```)[^\n]*+|\s*+/\*(?:(?!\*/).)*+\*/)++\s*+\{", re.DOTALL)
"""Comments, or the fence of a page that it was copied from."""


def read_config(path: str | Path) -> Values:
    """The whole of a connector, without its name, which the command gives. ConfigError says what is wrong."""
    values = read_settings(path)
    if "connector.class" not in values:
        raise ConfigError(f"{path} does not specify connector.class.")
    return values


def read_initial_state(path: str | Path) -> str | None:
    """Of a new connector, where the file says it: workers from 3.7 on take it beside `config`. ConfigError."""
    if not _is_json(path):
        return None
    document = read_json(path)
    told = document.get(_INITIAL_STATE) if isinstance(document, dict) and "config" in document else None
    if told is None:
        return None
    state = str(told).upper()
    if state not in INITIAL_STATES:
        raise ConfigError(f"{path}: {_INITIAL_STATE} must be {' or '.join(INITIAL_STATES)}, not {told}.")
    return state


def read_settings(path: str | Path) -> Values:
    """The same, of some settings."""
    if _is_json(path):
        found = settings_of_json(read_text(path), path)
    else:
        found = {name: entry.value for name, entry in read_properties(path).items()}
    if found.keys() >= {"apiVersion", "spec"}:
        raise ConfigError(
            f"{path} is a Kubernetes YAML manifest. Provide its class and config as JSON or properties."
        )
    return {name: Secret(value) for name, value in found.items() if name != "name"}


def _is_json(path: str | Path) -> bool:
    text = read_text(path, otherwise="latin-1")
    if _BEFORE_JSON.match(text):
        raise ConfigError(
            f"{path} has a comment or a code fence before the JSON. Remove everything before the first {{."
        )
    return text.lstrip().startswith(("{", "["))


def settings_of_json(text: str, path: str | Path) -> dict[str, str]:
    """The settings alone, or under `config` as workers take and tell them. ConfigError begins with `path`."""
    document = json_in(text, path, numbers_as_text=True)
    inner = document.get("config") if isinstance(document, dict) else None
    settings = inner if isinstance(inner, dict) else document
    if not isinstance(settings, dict):
        raise ConfigError(f"{path} does not contain a JSON object with a connector config.")
    found = {}
    for name, value in settings.items():
        if isinstance(value, dict | list):
            raise ConfigError(f"{path}: {name} must be a string, a number, true or false.")
        if value is not None:
            found[name] = value if isinstance(value, str) else json.dumps(value)
    return found
