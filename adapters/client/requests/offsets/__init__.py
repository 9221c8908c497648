"""ListOffsets (2) for many partitions: `wire.py` writes requests, `table.py` reads answers into columns.

Fast and odd, tested against kio: an answer to a repeated request is compared with the last one, and only
offsets are read.
"""
