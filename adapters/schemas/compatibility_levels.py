"""The names of the Schema Registry compatibility levels."""

from typing import Final

NO_COMPATIBILITY: Final = "NONE"
COMPATIBILITY_LEVELS: Final = (
    "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", NO_COMPATIBILITY,
)  # fmt: skip
INHERITED: Final = "DEFAULT"
"""The placeholder level for a subject that inherits the registry's global level."""
