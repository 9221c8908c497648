"""Keys in click's `Context.meta` that modules share without importing each other."""

from typing import Final

TARGET: Final = "ktui.target"
"""The key for the connection config of the cluster that the command runs against."""
