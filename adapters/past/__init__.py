"""The events from before ktui connected. Start with `sources.py`, which takes the best source and never merges two.

The result is one `EventHistory` (`model.py`), which holds the timeline's event groups and states what its source
cannot show.
Each `from_*.py` reads one source. `log_events.py` and `log_partitions.py` interpret metadata records.
"""
