"""The ZooKeeper session, its configuration and its wire format.

Start with `protocol.py`, which declares the session interface. Only `session.py` imports kazoo, which runs on
its own threads.
"""
