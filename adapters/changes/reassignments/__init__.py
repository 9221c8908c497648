"""Plans, throttles and monitors partition reassignments.

Start in `planner.py`, which places replicas by rack and then by load. `move_throttle.py` sets a throttle before
a reassignment, and the process that waits for completion (`completion.py`) removes it. `throttle.py` finds and
clears throttles that were left behind. `batched/` runs large plans a few partitions at a time.
"""
