"""Counts records, selects their fields and finds the latest record of each key. Start with `runner.py`."""
