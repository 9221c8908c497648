"""Follows the metadata log of KRaft controllers, live or from a folder, as events.

Fetch and FetchSnapshot with replica id -1: the leader keeps no state for such a reader. `follower.Tail` holds
back what is above the high watermark, because a new leader may withdraw it. When the log has moved on past
ktui, a newer snapshot is loaded beside the old state and the difference is reported after a `Gap`.

The log owns topics, leaders, ISRs, reassignments, settings and brokers. It does not hold the settings in
brokers' files, nor whether a fenced broker still answers: for these brokers are asked. Which replicas are
offline follows from the brokers that are down. SCRAM credentials, tokens and passwords end at the decoder.
Record types and versions that are unknown are counted and shown; where topics or brokers could be wrong
because of one, the log is given up and brokers are asked.
"""
