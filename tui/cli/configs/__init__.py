"""The `ktui config` commands.

`commands.py` declares them. `reading.py` implements `config get` for one resource,
and the `across_` modules for several.
"""
