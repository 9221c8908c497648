"""Resolves `${alias:path:key}` placeholders with Kafka's file, directory and environment config providers.

Source: Kafka's `ConfigTransformer` and the classes in `org.apache.kafka.common.config.provider`.
"""

import os
import re
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.java_properties import PropertyEntry, read_properties
from ktui.adapters.common.text_files import read_text

PROVIDERS: Final = "config.providers"
PLACEHOLDER: Final = re.compile(r"\$\{(?P<alias>[\w.-]++):(?:(?P<path>[^{}:]*+):)?(?P<key>[^{}]*+)\}")
_FILE: Final = "FileConfigProvider"
_DIRECTORY: Final = "DirectoryConfigProvider"
_ENVIRONMENT: Final = "EnvVarConfigProvider"
USUAL_ALIASES: Final = {"file": _FILE, "dir": _DIRECTORY, "directory": _DIRECTORY, "env": _ENVIRONMENT}
"""The class that each conventional alias stands for if the settings do not name one."""
_MAX_SECRET_BYTES: Final = 1 << 20


class UnsupportedProviderError(ConfigError):
    """Raised for a provider class that only Java can run. The advice suits only a client's own file."""

    def __init__(self, problem: str, advice: str) -> None:
        super().__init__(problem + advice)
        self.problem = problem
        self.advice = advice


class ConfigProviders:
    """The config providers that some settings declare. The keys of `entries` must be lowercase."""

    def __init__(self, entries: Mapping[str, PropertyEntry]) -> None:
        self._settings = {
            key: entry.value.strip() for key, entry in entries.items() if key.startswith(PROVIDERS)
        }

    def resolve(self, value: str) -> str:
        """Replace the placeholders in a value. As in Kafka, they are plain text without `config.providers`.

        Raises ConfigError if one cannot be resolved. Kafka would send the placeholder as the password instead.
        """
        return PLACEHOLDER.sub(self._read, value) if PROVIDERS in self._settings else value

    def sources(self, value: str) -> list[str]:
        """Describe the files and variables that `resolve` would read, without reading them. Raises ConfigError."""
        return list(map(self._describe, PLACEHOLDER.finditer(value))) if PROVIDERS in self._settings else []

    def _describe(self, placeholder: re.Match[str]) -> str:
        alias, path, key = placeholder.groups("")
        return {
            _ENVIRONMENT: f"the environment variable {key}",
            _FILE: f"{key} in the file {path}",
            _DIRECTORY: f"the file {Path(path, key)}",
        }[self._provider(alias)]

    def _setting(self, alias: str, name: str) -> str:
        return self._settings.get(f"{PROVIDERS}.{alias.lower()}.{name}", "")

    def _provider(self, alias: str) -> str:
        """Return the simple class name of an alias. Raises ConfigError if it is undeclared or unsupported."""
        if alias not in map(str.strip, self._settings[PROVIDERS].split(",")):
            raise ConfigError(f"the config provider {alias} is not listed in {PROVIDERS}")
        name = self._setting(alias, "class").rpartition(".")[2] or USUAL_ALIASES.get(alias, "")
        if name not in USUAL_ALIASES.values():
            raise UnsupportedProviderError(
                f"the config provider {name or alias} is not supported",
                f". Set {PROVIDERS}.{alias}.class to Kafka's {_FILE}, {_DIRECTORY} or {_ENVIRONMENT}",
            )
        return name

    def _read(self, placeholder: re.Match[str]) -> str:
        alias, path, key = placeholder.groups("")
        provider = self._provider(alias)
        if provider == _ENVIRONMENT:
            return self._read_variable(alias, key)
        if not path or (provider == _DIRECTORY and "/" in key):
            raise ConfigError(f"{placeholder[0]} must have the form ${{{alias}:PATH:NAME}}")
        self._check_path(alias, path)
        if provider == _DIRECTORY:
            return read_text(Path(path, key), largest=_MAX_SECRET_BYTES).rstrip("\n")
        entry = read_properties(path, known=[key.lower()], advise=lambda _: f"It has no property {key}").get(
            key
        )
        if entry is None:
            raise ConfigError(f"{path} has no property {key}")
        return entry.value

    def _read_variable(self, alias: str, name: str) -> str:
        setting = "param.allowlist.pattern"
        try:
            is_allowed = re.fullmatch(self._setting(alias, setting) or ".*", name)
        except re.error as error:
            raise ConfigError(f"{PROVIDERS}.{alias}.{setting} is invalid: {error}") from None
        if not is_allowed:
            raise ConfigError(f"{name} does not match {PROVIDERS}.{alias}.{setting}")
        if name not in os.environ:
            raise ConfigError(f"the environment variable {name} is not set")
        return os.environ[name]

    def _check_path(self, alias: str, path: str) -> None:
        """Raise ConfigError if the provider is restricted to other paths."""
        setting = "param.allowed.paths"
        allowed = list(filter(None, map(str.strip, self._setting(alias, setting).split(","))))
        if allowed and not any(map(Path(os.path.normpath(path)).is_relative_to, allowed)):
            raise ConfigError(f"{path} is outside {PROVIDERS}.{alias}.{setting}")
