"""Reads JAAS files, including the one that `KAFKA_OPTS` names for Kafka's own scripts."""

import os
import re
from collections.abc import Mapping, Sequence
from typing import Final
from urllib.parse import unquote

from ktui.adapters.client.authentication.jaas import LoginModule, parse_jaas
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.text_files import read_text, strip_comments

LOGIN_CONFIG: Final = "java.security.auth.login.config"
_QUOTED: Final = r""""(?>[^"\\]|\\.)*+"|'(?>[^'\\]|\\.)*+'"""
_SECTION: Final = re.compile(
    rf"""(?<![\w.-])(?P<name>[\w.-]++)"?\s*+\{{(?P<body>(?>[^{{}}"']|{_QUOTED})*+)\}}"""
)
_ENTRY: Final = re.compile(rf"""(?=\S)(?>[^;"']|{_QUOTED})++;?""")
_DEFINITION: Final = re.compile(r"""-D([\w.]+)==?("[^"]*"|'[^']*'|[^\s"']*)""")
_EXPANSION: Final = re.compile(r"\$\{([\w.]+)\}")
_FILE_URL: Final = re.compile(r"file:(?://(?:localhost)?(?=/))?(?P<path>.*)")
_PASSWORD_MODULES: Final = ("PlainLoginModule", "ScramLoginModule")
_CREDENTIALS: Final = ("username", "password")
_MAX_FILE_BYTES: Final = 1 << 20


def system_properties() -> Mapping[str, str]:
    """Return the Java system properties that `KAFKA_OPTS` defines, and those that describe the user."""
    user = {"user.home": os.environ.get("HOME", ""), "user.name": os.environ.get("USER", "")}
    definitions = _DEFINITION.findall(os.environ.get("KAFKA_OPTS", ""))
    return user | {name: value.strip("\"'") for name, value in definitions}


def kafka_opts_jaas_file() -> str | None:
    """Return the path of the JAAS file that `KAFKA_OPTS` names, or None."""
    location = system_properties().get(LOGIN_CONFIG, "")
    url = _FILE_URL.fullmatch(location)
    return (unquote(url["path"]) if url else location) or None


def read_login_module(path: str, sections: Sequence[str], preferred: str = "") -> LoginModule | None:
    """Return a login module from the first of the sections that the file has, or None if it has none of them.

    `preferred` is the simple class name to choose in a section with several modules. As in Java, an empty section
    counts as absent. Raises ConfigError.
    """
    bodies = dict(_SECTION.findall(strip_comments(read_text(path, largest=_MAX_FILE_BYTES))))
    section = next((name for name in sections if bodies.get(name, "").strip()), None)
    if section is None:
        return None
    try:
        modules = [parse_jaas(entry) for entry in _ENTRY.findall(bodies[section]) or [""]]
    except ConfigError as error:
        raise ConfigError(f"{path}: {section}: {error}") from None
    module = next((module for module in modules if module.short_name == preferred), modules[0])
    options = dict(module.options)
    if module.short_name in _PASSWORD_MODULES:
        # The modules of a section log in to one Java Subject, from which Kafka reads the username and password.
        for other in (each for each in modules if each.short_name in _PASSWORD_MODULES):
            options = {key: other.options[key] for key in _CREDENTIALS if key in other.options} | options
    return LoginModule(module.name, {name: _expand(value) for name, value in options.items()})


def _expand(value: str) -> str:
    """Replace references to system properties, such as `${user.home}`, as Java does in JAAS files."""
    return _EXPANSION.sub(lambda match: system_properties().get(match[1], match[0]), value)
