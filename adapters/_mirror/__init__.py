"""Reads the state that MirrorMaker 2 keeps in its internal topics. It never contacts the other cluster.

`names.py` recognizes and finds those topics, `records.py` decodes their records, and `logs.py` reads the latest
record of each key. Only the default topic names are recognized.
"""
