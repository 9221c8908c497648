"""Reads ZooKeeper settings from a file, as `--zk-config` does."""

from pathlib import Path
from tempfile import TemporaryDirectory

from ktui.adapters.zookeeper.connection.zk_config import ZkConfig, read_zk_config


def read_zk_text(text: str) -> ZkConfig:
    """Save the text as `zk.properties`, and read that file. Raises ConfigError."""
    with TemporaryDirectory() as directory:
        file = Path(directory, "zk.properties")
        file.write_text(text, encoding="utf-8")
        return read_zk_config(file)
