"""Keys in click's `Context.meta` that modules share without importing each other."""

from typing import Final

TARGET: Final = "ktui.target"
"""The cluster that the command runs against."""
