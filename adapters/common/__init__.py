"""Utilities shared by all packages.

Start with `errors.py`, which defines the exception hierarchy. The other modules are independent helpers for
addresses, secrets, user-supplied files, record masking, incremental work (`steps.py`) and giving the UI thread
priority (`ui_priority.py`). `parsing/` reads what users type.
"""
