"""Recordings of a cluster, and their replay through the same screens.

A recorder writes a frame a second: events by the types of their fields, tables and rates in columns. A
chapter begins with everything that is known, so that playing can begin there and the oldest part can be
dropped. `frames.py` has the format. A replay is another feed. What it plays is a `Tape`: a recording, a
folder of them (`folders/`), or a folder of the metadata log. Groups, connectors and what is wrong: `shown/`.

A file holds names of classes and fields of `cluster/`: whoever renames one of them adds the old name to
`event_codec.py`. It also holds the names of the fields of groups, connectors and problems.
"""
