"""Reads the state that MirrorMaker 2 keeps in its internal topics.

`cluster/mirror_topics.py` recognizes those topics, and `records/decoding/mirror_records.py` decodes their records.
`records/reading/compacted_log.py` samples a topic, and `followers.py` reads all of it.

`poller.py` watches a live target: `incoming.py` judges its heartbeats, and `groups/standby.py` finds its standby
groups.

`check.py` checks the flows between two clusters: `evidence.py` reads their internal topics, `pairing.py` decides which
flows connect them, `naming.py` names their copies, and `topics.py` and `progress.py` find the lag and losses.
`samples.py`, `reach.py` and `refills.py` check MirrorMaker's offsets against the records.
`readiness.py` forecasts a failover.
"""
