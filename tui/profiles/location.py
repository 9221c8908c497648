"""Where `config.toml` is. Unlike its parser, this is quick to import."""

from pathlib import Path

import platformdirs


def default_config_path() -> Path:
    return platformdirs.user_config_path("ktui", appauthor=False) / "config.toml"
