"""The totals of the topics by prefix, which are the second tab of Topics."""
