"""The screen that lists client quotas. Start with `view.py`, which takes its rows from `rows.py`."""
