"""Plans, throttles and monitors partition reassignments.

Start in `request.py`, which plans with `ktui.adapters.partitions` on the layout that `layout.py` reads.
`move_throttle.py` sets a throttle before
a reassignment, and the process that waits for completion (`completion.py`) removes it. `throttle.py` finds and
clears throttles that were left behind. `batched/` runs large plans a few partitions at a time.
"""
