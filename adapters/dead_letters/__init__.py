"""Dead letters: records that an application could not handle and wrote to a topic for such records.

`conventions.py` lists the headers by which programs say where a record came from and why it failed, `letter.py` reads
them, and `causes.py` counts a topic's letters by cause. `journal.py` remembers which were sent back. Nothing here
writes to a cluster: sending back is a change (`adapters/changes/dead_letters/`).
"""
