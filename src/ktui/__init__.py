"""A terminal UI and CLI for operating Apache Kafka clusters, with KRaft or ZooKeeper."""

import sys

from ktui.aliases import OldNames, old_names_of

__all__ = ["OldNames", "old_names_of"]
__version__ = "0.2.0"

sys.meta_path.insert(0, OldNames)
