"""The one lookup by time: the first record at or after a timestamp, proof that there is none, or unknown.

ListOffsets searches only the first segment whose largest timestamp reaches the target
(`UnifiedLog.searchOffsetInLocalLog`). A record that it finds is therefore the first one. But it returns -1
if that timestamp belongs to a deleted record, or to a batch that compaction has emptied, however many later
records match. So -1 proves nothing.

`lookup.py` (`TimeLookup`) gathers the missing evidence, and `scan.py` reads records if requests cannot supply it.
"""
