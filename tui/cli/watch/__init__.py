"""The `ktui watch` command: unattended metrics, alerts and recordings.

Start with `command.py` for the options. `selection.py` picks the clusters, and `runner.py` runs their watchers.
"""
