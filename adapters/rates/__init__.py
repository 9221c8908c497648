"""Throughput of topics, partitions, brokers and the cluster, with its history.

Message rates are differences between end offsets. A missing sample is a gap, never a zero. A series restarts
when an offset decreases, the topic is recreated, or a leader epoch decreases. Byte rates (`byte_rates/`) are the
growth of the leaders' logs, unless the brokers' own metrics are available. Partitions have a history only while
they are visible, marked or charted, up to 5,000 partitions.

Start with `snapshot.py`, the immutable snapshot that screens read, which is replaced at most once per second.
`store.py` builds it from the samples that `sampling/` collects. `past/` reads the traffic from before the first sample.

Traffic changes follow from the rate history by one rule (`change_rule.py`). The store applies it to live samples, and
the console also to recordings and to the part of the backfill that it trusts (`tui/console/trusted_past.py`).
`tests/support/scorecard/` scores the figure, the sparkline and the mark against shapes of traffic. Add a shape before
you change a rule.
"""
