"""Scores a topic's figure, sparkline and mark against simulated traffic whose truth is known.

Add a shape to `shapes.py` before you change a rule. `python -m tests.tools.scorecard --help` prints the scores.
Times are seconds from a shape's event.
"""
