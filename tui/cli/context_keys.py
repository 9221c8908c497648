"""Keys in click's context that modules share without importing each other."""

from typing import Final

TARGET: Final = "ktui.target"
"""The key in `Context.meta` for the connection config of the cluster that the command runs against."""
DRY_RUN: Final = "is_dry_run"
"""The key in `Context.params` for the value of `--dry-run`."""
CHANGE_JSON: Final = "reports_json"
"""The parameter name of the `--json` that changes share."""
VALIDATE_ONLY: Final = "validate_only"
"""The parameter name of `--validate-only`."""
ROOT_ARGUMENTS: Final = "ktui.root_arguments"
"""The key in `Context.meta` under which the root command keeps the whole command line."""
FORWARDED_ARG_COUNT: Final = "ktui.handed_on_count"
"""The key in `Context.meta` for the number of arguments that the root command prepended to a command's own."""
COMPLETION_HOOK: Final = "ktui.completion_hook"
"""The key in `Context.meta`, during shell completion only, for the function that prepares a command's parameters."""
