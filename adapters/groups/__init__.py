"""Consumer groups: members, committed offsets, lag and its trend.

Start with `model.py`. `poller.py` polls continuously, `oneshot.py` reads once for a command, and both feed
`store.py`, which builds the `GroupsSnapshot`. Everything but the poller lists and finds groups with `directory.py`.

Visible data is requested immediately: group names from brokers, members and offsets from coordinators, and end
offsets and first unread records from leaders. The other groups are polled once a minute, for committed and end
offsets only. Each broker has at most one request of each kind in flight, so a hung coordinator delays only its
own groups. FindCoordinator is never sent, because it makes brokers create `__consumer_offsets`.

A group's history, such as when its members left and when it last committed, belongs to the ledger in `activity/`. It
outlives the store's caches, and the watcher saves it. `verdict.py` derives a group's progress from its offsets.
`tests/support/pager/` checks the resulting alerts over a simulated week and a recording of real consumers.

`why/` diagnoses the lag of one group, and `history/` reads its commit log.
"""
