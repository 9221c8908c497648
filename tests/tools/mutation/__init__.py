"""Mutation testing: `python3 dev.py mutate` measures whether the required tests notice broken safety code."""
