"""A journal in the format of an earlier release."""

from pathlib import Path

FORMAT_1 = Path(__file__).with_name("journal-format-1.jsonl")
"""Written by the last release with format 1: it sent three dead letters, then lost the commit of two more."""
