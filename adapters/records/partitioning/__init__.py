"""From a key to its partition, and which partitioner the producers of a topic use.

An exact key is looked for in one partition when one known partitioner explains every sample from the head
and tail of all partitions, and enough different keys make chance unlikely (`learner.py`). The first key
that contradicts it, or a new partition, widens the search to all partitions. Sending dead letters back
uses the same learner to choose partitions and to detect that a topic has grown.
"""
