"""Thin wrappers that keep released Python names working after their implementations were replaced.

Each wrapper keeps its released parameters and delegates to the current code.
"""
