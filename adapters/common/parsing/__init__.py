"""Parses user input: timestamps, durations, sizes, JSON field paths and regular expressions.

The console, the CLI and configuration files share these parsers. Start with `fields.py`, which describes the
inputs of a change and uses `timestamps.py` and `sizes.py`. `json_fields.py` evaluates filters on JSON values,
and `safe_regex.py` searches with a time limit.
"""
