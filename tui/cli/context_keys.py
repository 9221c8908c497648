"""Keys in click's context that modules share without importing each other."""

from typing import Final

TARGET: Final = "ktui.target"
"""The key in `Context.meta` for the connection config of the cluster that the command runs against."""
DRY_RUN: Final = "is_dry_run"
"""The key in `Context.params` for the value of `--dry-run`."""
VALIDATE_ONLY: Final = "validate_only"
"""The parameter name of `--validate-only`."""
