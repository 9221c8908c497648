"""The `ktui transaction` commands."""
