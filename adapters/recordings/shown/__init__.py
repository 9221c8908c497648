"""What a picture has besides brokers, topics and rates: groups, connectors, and the list of what is wrong.

They are recorded as they were shown, and not judged again: a verdict depends on the limits of the profile and on hours
that a replay skips. All are lists of which little changes at a time (`lists.py`).
"""
