"""Mapping of keys to partitions, and detection of the partitioner that a topic's producers use.

A search for an exact key reads only one partition if a known partitioner explains every sample from the head
and tail of all partitions, and there are enough distinct keys to rule out chance. The first contradicting key,
or a new partition, widens the search to all partitions. Sending dead letters back uses the same learner to
choose partitions and to detect that a topic has grown.

Start with `learner.py`. The hash functions are in `partitioners.py`.
"""
