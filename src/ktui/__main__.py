"""Runs the ``ktui`` command as ``python -m ktui``."""

from ktui._tui.cli import main

if __name__ == "__main__":
    main()
