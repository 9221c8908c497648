"""The `ktui partition` commands.

Start with `commands.py`, which defines them. `changing.py` implements elections and reassignments, and
`reading.py` shows running reassignments.
"""
