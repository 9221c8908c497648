"""A read-only source of cluster events that follows ZooKeeper.

Start with `source.py`. `connection/` holds the session, and `topics/` follows everything below
`/brokers/topics`. The other modules follow the small branches: brokers, controller, configuration, ACLs,
features and migration.

Events carry the transaction ID and time of their znode. Brokers are read first, so that a broker's death is
reported before the partition changes that it caused.
"""
