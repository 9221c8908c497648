"""Searches several topics by running one tail (`records/reading/`) per topic and merging matches by timestamp.

The tails share a rate limit and, unless they follow, a few connections. An unreadable topic ends only its own
tail. Start with `start.py`, which starts a search and coordinates its tails.
"""
