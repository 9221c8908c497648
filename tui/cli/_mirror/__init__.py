"""The `ktui mirror` commands."""
