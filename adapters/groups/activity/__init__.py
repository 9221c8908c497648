"""What each group's consumers have done over time, which no request can read again.

Start with `ledger.py`, the only owner of that history. The store's caches, the problem checks and the watcher's
state file all read from it. `group why` keeps a `Progress` of its own for each partition that it inspects.
This package does no I/O and has no clock.
"""
