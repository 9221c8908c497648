"""Reads a connector's config from a JSON file in the REST API's format, or from a properties file."""

import json
import re
from pathlib import Path
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.java_properties import MAX_PROPERTIES_BYTES, read_properties
from ktui.adapters.common.json_file import parse_json_document, read_json
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.text_files import read_bytes
from ktui.adapters.connectors.configuration import ConfigSecrets
from ktui.adapters.connectors.model import PAUSED, RUNNING, STOPPED

_INITIAL_STATE: Final = "initial_state"
INITIAL_STATES: Final = (RUNNING, PAUSED, STOPPED)
_BEFORE_JSON: Final = re.compile(r"(?>\s*+(?://|#|```)[^\n]*+|\s*+/\*(?>(?!\*/).)*+\*/)++\s*+\{", re.DOTALL)
"""Matches comments or a Markdown code fence before the start of a JSON object."""
_JSON_START: Final = re.compile(r"[\s\0\ufffd]*+(?:\{|\[(?!\s*+[A-Za-z]))")
"""Matches the start of JSON in any encoding that `json.loads` reads, but not a `[section]`."""
_ADVICE: Final = (
    "Provide the config as JSON or as KEY=VALUE lines. From a Kubernetes manifest, take class and config."
)


def read_config(path: str | Path) -> ConfigSecrets:
    """Read a complete connector config from a file, omitting the name, which the command supplies.

    Raises ConfigError if the file is invalid or has no `connector.class`.
    """
    values = read_settings(path)
    if "connector.class" not in values:
        raise ConfigError(f"{path} does not specify connector.class.")
    return values


def read_initial_state(path: str | Path) -> str | None:
    """Return the `initial_state` in a connector's JSON file, or None. Raises ConfigError if it is invalid.

    Workers from 3.7 on accept this field next to `config` when a connector is created.
    """
    if not _is_json_file(path):
        return None
    document = read_json(path)
    value = document.get(_INITIAL_STATE) if isinstance(document, dict) and "config" in document else None
    if value is None:
        return None
    state = str(value).upper()
    if state not in INITIAL_STATES:
        raise ConfigError(f"{path}: {_INITIAL_STATE} must be {' or '.join(INITIAL_STATES)}, not {value}.")
    return state


def read_settings(path: str | Path) -> ConfigSecrets:
    """Read a possibly partial connector config from a file, omitting the name. Raises ConfigError if it is invalid."""
    if _is_json_file(path):
        found = parse_config_json(read_bytes(path), path)
    else:
        found = {name: entry.value for name, entry in read_properties(path, advise=lambda _: _ADVICE).items()}
    return {name: Secret(value) for name, value in found.items() if name != "name"}


def _is_json_file(path: str | Path) -> bool:
    """Return whether the file holds JSON instead of properties. Raises ConfigError if a comment or fence
    precedes the JSON.
    """
    text = read_bytes(path, largest=MAX_PROPERTIES_BYTES).decode("utf-8-sig", "replace")
    if _BEFORE_JSON.match(text):
        raise ConfigError(
            f"{path} has a comment or a code fence before the JSON. Remove everything before the first {{."
        )
    return _JSON_START.match(text) is not None


def parse_config_json(text: str | bytes, path: str | Path) -> dict[str, str]:
    """Parse a connector config from JSON, either at the top level or under `config` as in the REST API.

    Raises ConfigError, with a message that starts with `path`, if the JSON is invalid.
    """
    document = parse_json_document(text, path, numbers_as_text=True, has_secrets=True)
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
