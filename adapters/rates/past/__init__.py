"""Past throughput, from ListOffsets by timestamp: the offsets at two times give the number of messages between them.

It is only displayed. It never enters the live rates, so it cannot cause a problem or an alert.

Start with `history.py`. `time_index.py` caches one partition's lookups, `counting.py` turns them into counts, and
`pacing.py` keeps the load on a broker low.

An idle partition or a silent period costs one lookup. Before Kafka 3.0 and on tiered topics, an idle partition
costs two.
"""
