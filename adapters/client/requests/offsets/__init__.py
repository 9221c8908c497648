"""ListOffsets (2) for sampling many partitions: `wire.py` encodes requests, `table.py` decodes responses into columns.

The decoder is written for speed and tested against kio. `template.py` compares the response to a repeated request
with the previous one, and reads only the offsets.
"""
