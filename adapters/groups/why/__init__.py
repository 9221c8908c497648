"""Diagnoses why a consumer group is lagging by applying rules to collected facts.

Start with `inspection.py`, which sends a few bounded requests and assembles `GroupFacts`, once or repeatedly.
`rules.py` has one pure function for each cause. A rule reports nothing if a healthy group could look the same,
and `inconclusive.py` decides whether observing for longer would help. Nothing is committed, joined or created.
"""
