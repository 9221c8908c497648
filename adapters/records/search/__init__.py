"""Searches several topics at once by running one tail (`reading/`) per topic and merging the matches by timestamp.

The tails share a rate limit and, unless they follow, a few connections. An unreadable topic ends only its own
tail. Start with `start.py`, which runs the coordinator in `start.py`.
"""
