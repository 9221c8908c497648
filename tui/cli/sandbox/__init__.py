"""The `ktui sandbox` commands.

Start with `commands.py`, which defines them. `choice.py` selects the sandbox, and `console.py` runs the console
on it.
"""
