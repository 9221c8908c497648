"""Record filters: the filter language, and conditions on raw bytes and JSON fields.

Start with `filter.py` for the `Filter` class, `conditions.py` for its conditions, and `parser.py` for the
syntax. This package does no I/O.
"""
