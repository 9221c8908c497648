"""Recording a cluster to disk, and replaying it through the same screens.

The recorder (`recorder.py`) writes one frame per second. Events are encoded by the types of their fields, and
partition tables and rates are stored in columns. Each chapter starts with the full cluster state, so playback
can start at any chapter and the oldest chapters can be dropped. Start reading at `frames.py`, which describes
the file format.

A replay is just another feed (`replay_feed.py`). It plays a `Tape`: a recording, a directory of recordings
(`directories/`) or a metadata log directory. `derived/` stores groups, connectors and problems.

Recordings contain the class and field names of `adapters/cluster/`, and the field names of groups, connectors and
problems. Read `stored_names.py` before renaming any of them.
"""
