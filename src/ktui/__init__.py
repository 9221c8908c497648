"""A terminal UI and CLI for operating Apache Kafka clusters, with KRaft or ZooKeeper.

The intended interfaces are the command line, its JSON output and the stored files. The public Python names of 0.1.0
and 0.2.0 keep working too. Names that were added later are internal.
"""

import sys

from ktui.aliases import OldNames, old_names_of

__all__ = ["OldNames", "old_names_of"]
__version__ = "0.3.0"

sys.meta_path.insert(0, OldNames)
