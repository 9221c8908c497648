"""Recording of the derived parts of the cluster state: consumer groups, connectors and problems.

They are recorded as they were displayed and are not evaluated again, because their status depends on the
profile's thresholds and on hours of history that a replay skips. All three are lists that change little at a
time, so they are stored as deltas (`lists.py`). Start reading at `codec.py`.
"""
