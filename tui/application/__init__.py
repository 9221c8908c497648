"""The Textual application: its window, key bindings, command line, palette and timers.

Start with `app.py`. `dispatch.py` runs commands, and `availability.py` decides whether a command can run.
"""
