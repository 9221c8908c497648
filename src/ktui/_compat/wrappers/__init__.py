"""Thin wrappers that keep released Python names working after their implementations were replaced.

`src/ktui/old_names.toml` points at these modules, and nothing else may import them. Each wrapper keeps its released
parameters and delegates to the current code. `tests/adapters/compat` calls each one by its released name.
"""
