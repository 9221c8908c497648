"""Reconstructs a group's history from its partition of `__consumer_offsets`.

Coordinators write each commit and rebalance there with a timestamp. Start with `log_reader.py`, which reads the
partition backwards within byte and time limits. The topic is compacted, so the history is complete only after
the last gap in its offsets. `commits.py` stores the commits, `generations.py` turns the other records into
generations, and `lag.py` computes the past lag.

An open history refreshes every 30 s, or after 100 times the duration of the last read if that is longer.

A group is shown as keeping up only if it has members, at least a minute without lag, and no uncommitted record older
than 30 s.
"""
