"""Byte rates, measured as the growth of the leaders' logs between two DescribeLogDirs responses.

`log_growth.py` measures one topic. `store.py` sums the topics, and files each measurement under the time it covers.
`snapshot.py` is what screens read.
"""
