"""Predicts what a config change does: to the topics that it reaches, to their records and to clients.

`state.py` reads the old and new values, and `effects.py` turns them into one effect per topic, whether the topic is
named or inherits a broker's value. `forecast.py` finds the harms, and `retention.py` counts the records that are lost.
"""
