"""The Records screen, which tails and searches topics, and the page that shows one record in full.

Start with `view.py`. The tail runs on the cluster's thread and publishes immutable snapshots, and the screen
takes the newest one (`run.py`). The tail keeps the counts, so they stay exact even if the screen is slow. The
screen redraws at most ten times per second, four times if every line is new, and less often if its timer fires
late.
"""
