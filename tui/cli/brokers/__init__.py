"""The `ktui broker` commands.

Start with `commands.py`, which defines them. `safe_to_stop.py` runs the safe-to-stop check, and
`safe_to_stop_text.py` formats its result.
"""
