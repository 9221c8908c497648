"""The topic review: finds unused topics, topics that do not shrink, and skewed partitions. It never writes.

Start with `reviewer.py`, which collects `TopicFacts` for each topic. The rules in `unused.py`, `retention.py`,
`compaction.py` and `skew.py` turn those facts into the findings of `model.py`, without I/O.

Cheap reads cover all topics, and costly ones only suspects.
"""
