"""The `ktui upgrade` commands."""
