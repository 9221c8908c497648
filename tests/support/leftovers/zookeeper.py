"""Functions that ktui no longer has. Point their tests at the live code, and delete this file."""

from __future__ import annotations

from ktui.adapters.common.java_properties import parse_properties
from ktui.adapters.zookeeper.connection.zk_config import ZkConfig, _build_config


def parse_zk_config(text: str, what: str) -> ZkConfig:
    """Parse ZooKeeper settings from properties text. `what` names the text in error messages."""
    return _build_config(parse_properties(text, what), what)
