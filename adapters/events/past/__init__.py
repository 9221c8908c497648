"""The events from before ktui connected.

`adapters/live/past_events.py` takes the best source, and never merges two.
The result is one `EventHistory` (`model.py`), which holds the timeline's event groups and states what its source
cannot show.
Each `from_*.py` reads one source, and `adapters/recordings/past_events.py` a recording.
`log_events.py` and `log_partitions.py` interpret metadata records.
"""
