"""The `ktui events` command. Start with `command.py`. `lines.py` formats its output."""
