"""Turns the cluster's problems into alerts, grouped by cause, and delivers them.

Start with `causes.py`, which selects the problems that deserve an alert and decides whether an unlisted problem
is confirmed to be gone. `tracker.py` fires an alert after its pending period, and resolves it once the problem
has been gone for a minute. Neither does any I/O. For each receiver (`receivers.py`), a sender (`sender.py`)
delivers the alerts that the receiver has not accepted yet.
"""
