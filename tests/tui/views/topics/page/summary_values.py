"""Reads values from the topic summary."""

from types import SimpleNamespace
from typing import Any

from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue


def value(name: str, text: str | None, source: ConfigSource, *, secret: bool = False) -> ConfigValue:
    made: Any = SimpleNamespace(name=name, value=text, source=source, is_sensitive=secret)
    return made
