"""The registry of console commands and screens, and the permissions that they require.

Start with `command.py` and `screen.py`, which define the types. `commands.py` and `screens.py` collect the
instances, most of which are declared per resource type in `tui/resources/`.
"""
