"""Reads secrets from the environment, a file, a command or a prompt. By default, `config.toml` itself cannot
hold them.
"""

import getpass
import os
import shlex
import stat
import subprocess
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any, Final

from ktui.adapters.common.errors import ConfigError, PromptRequiredError
from ktui.adapters.common.line_limit import MAX_CANONICAL_BYTES
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.text_files import decode_text_file, read_text
from ktui.tui.profiles.table import ConfigTable

SOURCES: Final = ("env", "file", "command", "prompt")
GROUP_AND_WORLD_MODE: Final = stat.S_IRWXG | stat.S_IRWXO
_COMMAND_TIMEOUT_S: Final = 30.0
_MAX_SECRET_BYTES: Final = 1 << 16


def read_secret(table: ConfigTable, name: str, *, may_ask: bool = True) -> Secret:
    """Read the secret that a setting refers to with `{env = …}`, `{file = …}`, `{command = …}` or `{prompt = …}`.

    Raises ConfigError if it is unreadable or empty, and PromptRequiredError if it needs user input while
    `may_ask` is false.
    """
    source = table.get_table(name)
    if source is None:
        raise table.error(name, "missing")
    source.reject_unknown(SOURCES)
    if len(source.values) != 1:
        raise table.error(name, f"must have exactly one of {', '.join(SOURCES)}")
    ((kind, value),) = source.values.items()
    text = (_READERS if may_ask else _UNATTENDED_READERS)[kind](table, name, value)
    if not text:
        raise table.error(name, f"the secret is empty (source: {kind})")
    return Secret(text)


def is_open_to_others(path: Path) -> bool:
    """Return whether a file grants any permission to its group or to other users."""
    return bool(path.stat().st_mode & GROUP_AND_WORLD_MODE)


def _read_from_environment(table: ConfigTable, name: str, value: Any) -> str:
    """Return a secret from an environment variable. Raises ConfigError if the variable is not set."""
    if not isinstance(value, str) or value not in os.environ:
        raise table.error(name, f"the environment variable {value} is not set")
    return os.environ[value].removeprefix("\ufeff").strip("\r\n")  # $(cat FILE) leaves a BOM and CR behind.


def _read_from_file(table: ConfigTable, name: str, value: Any) -> str:
    """Return a secret from a file. Raises ConfigError if the file is unreadable or accessible to other users."""
    path = table.resolve_path(str(value))
    try:
        if is_open_to_others(path):
            raise table.error(name, f"{path} is accessible to other users. Restrict it with chmod 600")
    except OSError as error:
        raise table.error(name, f"{path} cannot be read: {(error.strerror or str(error)).lower()}") from None
    try:
        return read_text(path, largest=_MAX_SECRET_BYTES).strip("\n")
    except ConfigError as error:
        raise table.error(name, str(error)) from None


def _read_from_command(table: ConfigTable, name: str, value: Any, *, can_prompt: bool = True) -> str:
    """Run a command and return its output as the secret. Raises ConfigError if it fails or times out."""
    try:
        argv = shlex.split(value) if isinstance(value, str) else value
    except ValueError:
        raise table.error(name, "the command has an unclosed quote") from None
    if not argv or not isinstance(argv, list) or not all(isinstance(argument, str) for argument in argv):
        raise table.error(name, "command must be a string or a list of strings")
    # Without a terminal, a locked password manager fails instead of prompting.
    make_error = table.error if can_prompt else partial(_prompt_required_error, table)
    try:
        result = subprocess.run(
            argv,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            timeout=_COMMAND_TIMEOUT_S,
            check=False,
            start_new_session=not can_prompt,
            env=None if can_prompt else {key: text for key, text in os.environ.items() if key != "GPG_TTY"},
        )
    except (OSError, ValueError) as error:
        raise table.error(name, f"{argv[0]}: {getattr(error, 'strerror', None) or error}") from None
    except subprocess.TimeoutExpired:
        raise make_error(name, f"{argv[0]} did not finish within {_COMMAND_TIMEOUT_S:g}s") from None
    if result.returncode != 0:
        raise make_error(name, f"{argv[0]} exited with code {result.returncode}")
    try:
        return decode_text_file(result.stdout, f"the output of {argv[0]}").strip("\n")
    except ConfigError as error:
        raise table.error(name, str(error)) from None


def _read_from_prompt(table: ConfigTable, name: str, value: Any) -> str:
    """Prompt for a secret on the terminal. Raises ConfigError if there is no terminal or the user cancels."""
    if not sys.stdin.isatty():
        raise table.error(
            name, "cannot prompt for the secret without a terminal. Use env, file or command instead"
        )
    prompt = value if isinstance(value, str) and value else f"{'.'.join((*table.path, name))}: "
    try:
        secret = getpass.getpass(prompt)
    except EOFError, KeyboardInterrupt:
        raise ConfigError("no secret was entered") from None
    if len(secret.encode("utf-8", "surrogateescape")) >= MAX_CANONICAL_BYTES:
        raise table.error(
            name,
            f"the terminal cut the secret at {MAX_CANONICAL_BYTES:,} bytes. Read it from a file or a command instead",
        )
    return secret


def _reject_prompt(table: ConfigTable, name: str, value: Any) -> str:
    """Raise PromptRequiredError. This replaces the prompt when the user may not be asked."""
    raise _prompt_required_error(table, name, "must be entered at a prompt")


def _prompt_required_error(table: ConfigTable, name: str, reason: str) -> ConfigError:
    """Build the error for a secret that cannot be read without user input."""
    return PromptRequiredError(f"{name}: {reason}")


_READERS: Final[dict[str, Callable[[ConfigTable, str, Any], str]]] = {
    "env": _read_from_environment,
    "file": _read_from_file,
    "command": _read_from_command,
    "prompt": _read_from_prompt,
}
_UNATTENDED_READERS: Final[dict[str, Callable[[ConfigTable, str, Any], str]]] = {
    **_READERS,
    "command": partial(_read_from_command, can_prompt=False),
    "prompt": _reject_prompt,
}
