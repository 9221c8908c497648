"""Balancing disks from the console. It has no screen of its own.

Start in `changes.py`, which opens the form and the plan (`dialog.py`). `tui/views/brokers/balance_banner.py` shows
a running or unfinished balance on the Brokers and Reassignments screens.
"""
