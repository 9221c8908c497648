"""Reads and validates `config.toml`.

Key names as users write them (`Ctrl-N`, `^n`, `Esc`) are converted to Textual's key names.
"""

import difflib
import re
import tomllib
import unicodedata
from collections.abc import Mapping
from dataclasses import field, replace
from functools import partial
from pathlib import Path
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.text_files import read_text, typographic_quote_message
from ktui.frozen import frozen
from ktui.tui.actions.commands import BY_NAME
from ktui.tui.profiles.location import default_config_path
from ktui.tui.profiles.older_command_names import OLDER_NAMES
from ktui.tui.profiles.profile import Profile, parse_profile
from ktui.tui.profiles.secret_sources import is_open_to_others
from ktui.tui.profiles.table import ConfigTable
from ktui.tui.profiles.url_passwords import with_url_passwords

_MODIFIER: Final = re.compile(r"(ctrl|control|strg|c|alt|option|shift)\s*[-+]\s*(?=\S)")
_MODIFIERS: Final = {"control": "ctrl", "strg": "ctrl", "c": "ctrl", "option": "alt"}
_NAMES: Final = frozenset({
    "escape", "enter", "tab", "space", "backspace", "delete", "insert", "home", "end", "pageup", "pagedown", "up",
    "down", "left", "right", "minus", "plus", "slash", "backslash", "underscore", "at", "pound", "less_than_sign",
    "greater_than_sign",
    *(f"f{number}" for number in range(1, 25)),
})  # fmt: skip
_ALIASES: Final = {
    "esc": "escape", "return": "enter", "del": "delete", "ins": "insert", "pgup": "pageup", "pgdn": "pagedown",
}  # fmt: skip
SETTINGS: Final = ("theme", "ascii", "utc", "recordings", "inline_secrets", "keys", "profiles")
_ORIGINAL_KEYS: Final = frozenset({
    *"0123456789abcdefhilmnopqrstuvwxyzABCDEFKLMNPQRSTUWX", "colon", "comma", "ctrl+d", "ctrl+e", "ctrl+x", "ctrl+z",
    "equals_sign", "escape", "exclamation_mark", "f1", "full_stop", "greater_than_sign", "left", "left_square_bracket",
    "less_than_sign", "plus", "question_mark", "right", "right_square_bracket", "slash", "space", "tab",
})  # fmt: skip
"""The default keys of 0.1.0. Never add to them: users may have bound any other key, so its default gives way."""
_DEFAULT_KEYS: Final = {
    name: frozenset((*command.keys.split(","), command.shown))
    for name, command in BY_NAME.items()
    if command.keys
}
_MAX_FILE_BYTES: Final = 1 << 20
_MAX_KEY_PARTS: Final = 100
_LONG_KEY: Final = re.compile(
    rf"""(?:\.[ \t]*+(?:[\w-]++|"(?>[^"\\\n]|\\.)*+"|'[^'\n]*+')[ \t]*+){{{_MAX_KEY_PARTS}}}"""
)
"""Matches a dotted key that is too long. The memory that tomllib needs grows with the square of its parts."""
_AT_LINE: Final = re.compile(r"at line (\d+)")


@frozen
class Config:
    """The contents of `config.toml`. Every setting is optional."""

    profiles: Mapping[str, Profile] = field(default_factory=dict)
    theme: str | None = None
    wants_ascii: bool | None = None
    """True to draw symbols and borders in ASCII, or None to do so only if the terminal requires it."""
    uses_utc: bool = False
    keymap: Mapping[str, str] = field(default_factory=dict)
    """The custom key bindings, by command name."""
    file: str = ""
    recordings: Path | None = None
    """The directory that a watcher records to, for use when it runs as another user."""

    @property
    def path(self) -> Path:
        """Return the path of the file, which need not exist."""
        return Path(self.file)

    def profile(self, name: str) -> Profile:
        """Return the profile with this name. Raises ConfigError, with a suggestion, if there is none."""
        if name in self.profiles:
            return self.profiles[name]
        suggestions = difflib.get_close_matches(name, self.profiles, n=1)
        known = ", ".join(sorted(self.profiles)) or "none"
        hint = f"did you mean {suggestions[0]}?" if suggestions else f"available profiles: {known}"
        raise ConfigError(f"--profile {name}: profile not found in {self.file}; {hint}")


def config_path() -> Path:
    """Return the default path of `config.toml`, which need not exist."""
    return default_config_path()


def read_config(path: Path | None = None) -> Config:
    """Read `config.toml`, or return an empty configuration if the file does not exist.

    Raises ConfigError with the file, line, setting and reason.
    """
    file = path or config_path()
    return (
        _parse_config(read_text(file, largest=_MAX_FILE_BYTES), file)
        if _may_exist(file)
        else Config(file=str(file))
    )


def _may_exist(file: Path) -> bool:
    """Return False only if the file is certainly missing. Raises ConfigError if its directory is closed."""
    try:
        file.stat()
    except FileNotFoundError:
        return False
    except PermissionError:
        raise ConfigError(
            f"{file} cannot be read: permission denied for its directory. If HOME belongs to another user, set "
            "XDG_CONFIG_HOME to a directory of your own"
        ) from None
    except OSError:
        return True
    return True


def _parse_config(text: str, file: Path) -> Config:
    """Parse and validate the text of `config.toml`. Raises ConfigError if it is invalid."""
    if (long_key := _LONG_KEY.search(text)) is not None:
        line = text.count("\n", 0, long_key.start()) + 1
        raise ConfigError(f"{file}: line {line}: a key has more than {_MAX_KEY_PARTS} parts")
    try:
        values = tomllib.loads(text)
    except tomllib.TOMLDecodeError as error:
        raise ConfigError(f"{file}: {error}{_lookalike_hint(text, str(error))}") from None
    except RecursionError:
        raise ConfigError(f"{file}: lists or tables are nested too deeply") from None
    except ValueError:
        raise ConfigError(f"{file}: a number has too many digits") from None
    table = ConfigTable(values, (), str(file), text)
    table.reject_unknown(SETTINGS)
    takes_inline_secrets = bool(table.get_bool("inline_secrets"))
    if takes_inline_secrets and is_open_to_others(file):
        raise table.error(
            "inline_secrets", f"{file} is accessible to other users. Restrict it with chmod 600"
        )
    profile_tables = table.get_table("profiles")
    profiles = {
        profile_table.path[-1]: replace(
            with_url_passwords(
                parse_profile(
                    profile_table.path[-1], profile_table, takes_inline_secrets=takes_inline_secrets
                ),
                profile_table,
            ),
            reread=partial(_reload_profile, file, profile_table.path[-1]),
        )
        for profile_table in (profile_tables.tables() if profile_tables is not None else ())
    }
    recordings = table.get_string("recordings")
    return Config(
        profiles,
        theme=table.get_string("theme"),
        wants_ascii=table.get_bool("ascii"),
        uses_utc=bool(table.get_bool("utc")),
        keymap=_parse_keymap(table),
        file=str(file),
        recordings=table.resolve_path(recordings) if recordings else None,
    )


def _reload_profile(file: Path, profile: str) -> Profile:
    """Read the file again and return the named profile."""
    return read_config(file).profile(profile)


def _lookalike_hint(text: str, error: str) -> str:
    """Return a hint to append to a TOML error if its line has a typographic quote or a no-break space, or else ""."""
    match = _AT_LINE.search(error)
    line = "" if match is None else text.split("\n")[int(match[1]) - 1]
    if problem := typographic_quote_message(line):
        return f"; {problem}"
    if "\N{NO-BREAK SPACE}" in line or "\N{NARROW NO-BREAK SPACE}" in line:
        return "; the line contains a no-break space. Replace it with an ordinary space"
    return ""


def _parse_keys(table: ConfigTable, name: str) -> str:
    """Return a command's configured keys as comma-separated Textual key names. Raises ConfigError if invalid."""
    configured = str(table.get_string(name))
    key_names = {
        text.strip(): normalize_key_name(text)
        for text in ([","] if configured == "," else configured.split(","))
    }
    for text, key in key_names.items():
        if key is None:
            raise table.error(
                name, f"{text!r} is not a valid key. Use a name such as n, ctrl+n, f5 or question_mark"
            )
    return ",".join(key for key in key_names.values() if key is not None)


def _parse_keymap(table: ConfigTable) -> Mapping[str, str]:
    """Parse the `[keys]` table into keys by command name. Raises ConfigError for unknown commands and
    conflicting keys.
    """
    keys = table.get_table("keys")
    if keys is None:
        return {}
    keys.reject_unknown({*BY_NAME, *OLDER_NAMES})
    for older, name in OLDER_NAMES.items():
        if older in keys.values and name in keys.values:
            raise keys.error(older, f"is the same command as {name}. Remove one of the two")
    configured_names = {OLDER_NAMES.get(name, name): name for name in keys.values}
    bindings = {
        name: _parse_keys(keys, configured_name) for name, configured_name in configured_names.items()
    }
    used = {key for bound in bindings.values() for key in bound.split(",")}
    keymap = _without_taken_keys(used) | bindings
    all_keys = _DEFAULT_KEYS | {name: frozenset(bound.split(",")) for name, bound in keymap.items()}
    for name, key in bindings.items():
        for other, taken in all_keys.items():
            if other != name and taken.intersection(key.split(",")):
                other_name = configured_names.get(other, other)
                raise keys.error(
                    configured_names[name],
                    f"{key} is already bound to {other_name}. Bind {other_name} to a different key",
                )
    return keymap


def _without_taken_keys(used: set[str]) -> dict[str, str]:
    """Return the remaining default keys of each command that loses one to the user's bindings."""
    remaining = {}
    for name, command in BY_NAME.items():
        defaults = command.keys.split(",")
        # `shown` is another spelling of the first key, such as `*` for `asterisk`.
        taken = (used | {defaults[0]} if command.shown in used else used) - _ORIGINAL_KEYS
        if command.keys and taken.intersection(defaults):
            remaining[name] = ",".join(key for key in defaults if key not in taken)
    return remaining


def normalize_key_name(text: str) -> str | None:
    """Return Textual's name for a key as the user wrote it, or None if there is no such key."""
    key = text.strip()
    if len(key) == 1:
        return "comma" if key == "," else key
    rest = re.sub(r"^\^(?=.)", "ctrl+", key.lower())
    modifiers = []
    while (match := _MODIFIER.match(rest)) is not None:
        modifiers.append(_MODIFIERS.get(match[1], match[1]))
        rest = rest[match.end() :]
    name = _ALIASES.get(rest, rest)
    if modifiers == ["shift"] and len(name) == 1:
        return name.upper()
    return (
        "+".join([*modifiers, name]) if len(name) == 1 or name in _NAMES or _is_unicode_name(name) else None
    )


def _is_unicode_name(name: str) -> bool:
    """Return whether Unicode has a character with this name, as in `question_mark`."""
    try:
        return bool(unicodedata.lookup(name.replace("_", " ")))
    except KeyError:
        return False
