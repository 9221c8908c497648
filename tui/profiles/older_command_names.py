"""The names of console commands that earlier releases used, and that `[keys]` in `config.toml` still accepts."""

from collections.abc import Mapping
from typing import Final

OLDER_NAMES: Final[Mapping[str, str]] = {
    "add-rule": "add",
    "began": "started",
    "break-down": "split-chart",
    "budget": "rate-limit",
    "cancel-move": "cancel-reassignment",
    "command": "cmd",
    "connected": "related",
    "create-like": "clone",
    "delete-rule": "delete-acl",
    "finalize-upgrade": "raise-features",
    "find-elsewhere": "trace",
    "longer": "zoom-out",
    "make-rule": "create-acl",
    "may-stop": "safe-to-stop",
    "move": "reassign",
    "moves": "reassignments",
    "pin-tail": "watch-tail",
    "problems-only": "only-problems",
    "put-off": "snooze",
    "remove-voter": "delete-voter",
    "schema-here": "show-schema",
    "send-again": "resend",
    "set-compatibility": "compatibility",
    "shorter": "zoom-in",
    "stop-reading": "stop-search",
    "tail-here": "show-records",
    "tell-me": "notify",
    "ten-back": "skip-back",
    "ten-on": "skip-forward",
    "why-here": "diagnose",
}
"""The current name for each older one."""
