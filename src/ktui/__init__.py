"""A terminal UI and CLI for operating Apache Kafka clusters, with KRaft or ZooKeeper.

The intended interfaces are the command line, its JSON output and the stored files. All Python names are internal.
"""

__version__ = "0.9.0"
