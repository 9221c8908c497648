"""All clusters on one screen, the worst first.

Each cluster has the feed that a console has, on a thread of its own and at a tenth of the pace (`watched.py`): one that
hangs holds up no other, and the console that is opened on it takes the feed over with all that it has collected. Each
picture is boiled down to a `Glance` (`glance.py`), of which pure functions make the lines (`page.py`).
"""
