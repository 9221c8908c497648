"""Collect throughput samples: end offsets from the partition leaders, and broker metrics over HTTP.

Each sweep sends one ListOffsets request per leader. Start with `poller.py`, which samples visible and active
topics every second, except those that `resting.py` selects. `idle_poller.py` samples the other topics in rotation,
within a traffic budget. `measure.py` takes a single measurement for CLI commands.
"""
