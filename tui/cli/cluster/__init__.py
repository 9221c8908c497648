"""The `ktui status`, `ktui events` and `ktui doctor` commands.

Start with `status.py`, `events.py` or `doctor.py`. The other modules format their output or run parts of their
checks.
"""
