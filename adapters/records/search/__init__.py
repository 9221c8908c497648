"""One search in several topics: a tail for each (`reading/`), and one order of time for what they find.

The tails share a budget and, unless they follow, a few connections. A topic that cannot be read ends only its own.
"""
