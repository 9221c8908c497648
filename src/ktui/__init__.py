"""A terminal UI and CLI for operating Apache Kafka clusters, with KRaft or ZooKeeper.

The intended interfaces are the command line, its JSON output and the stored files. Public Python names keep working
too. A name is public if no part of its dotted path starts with an underscore, and it is not a module-level constant.
"""

import sys

from ktui.aliases import OldNames, old_names_of

__all__ = ["OldNames", "old_names_of"]
__version__ = "0.6.0"

sys.meta_path.insert(0, OldNames)
