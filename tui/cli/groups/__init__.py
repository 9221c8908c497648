"""The `ktui group` commands.

Start with `commands.py`, which defines them. `listing.py` implements `list`, `reading.py` implements
`describe`, `changing.py` implements `reset`, and `why.py` and `history.py` implement the commands with those
names.
"""
