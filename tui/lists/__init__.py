"""Incremental filtering, sorting and selection for very large lists of topics and partitions.

Long computations are `Steps` generators, which `slices.py` and `rebuild.py` run without blocking the UI. Start
there, then read `selection.py` and `ordering.py`.
"""
