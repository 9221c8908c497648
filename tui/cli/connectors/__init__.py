"""The `ktui connector` commands.

Start with `commands.py`, which defines them. `reading.py` implements `list` and `describe`, `configuring.py`
implements `validate` and `offsets`, and `changing.py` implements the changes.
"""
