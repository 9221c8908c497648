"""Follows the topics and partition states below `/brokers/topics`. Start with `topics_follower.py`.

On ZooKeeper 3.6 and later, one persistent recursive watch reports changed paths without their data. The paths
are collected for 50 ms, deduplicated and read with multiRead, with at most three requests in flight. A topic's
znode is read together with its partition states, so that responses about a deleted topic can be recognized. A
lower version never replaces a higher one.

After a reconnect, everything is read again after a random delay, so that many consoles do not read at once.
Otherwise a slow full read runs every five minutes. Older servers have no recursive watches, so the states are
read in bulk every second, or less often if that takes long.
"""
