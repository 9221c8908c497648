"""Read the KRaft metadata log, live or from a directory, and turn it into cluster events.

Start with `source.py`. It drives `follower.py`, which fetches the log, and `image.py`, which applies the
records.

Fetch and FetchSnapshot are sent with replica ID -1, so the leader keeps no state for ktui. Records above the
high watermark are held back, because a new leader may truncate them. If the log is truncated past ktui's
position, a newer snapshot is loaded beside the old state, and the difference is reported after a `Gap`.

The log owns topics, leaders, ISRs, reassignments, configs and brokers. It contains neither static broker
configs nor whether a fenced broker still responds, so those are polled from the brokers. Offline replicas are
derived from the brokers that are down. The decoder discards SCRAM credentials, tokens and passwords. Unknown
record types and versions are counted and shown. If one of them could make topics or brokers wrong, ktui falls
back to polling.
"""
