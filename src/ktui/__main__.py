"""Runs the ``ktui`` command as ``python -m ktui``."""

from ktui.tui.cli import main

if __name__ == "__main__":
    main()
