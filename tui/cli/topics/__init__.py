"""The `ktui topic` commands.

`commands.py` declares them. `reading.py`, `describing.py`, `producers.py` and `changing.py` implement them, and
`text.py` and `json.py` format the output.
"""
