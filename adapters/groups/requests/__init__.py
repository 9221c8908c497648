"""The Kafka requests about groups, with one module for each request or family of requests.

Start with `list_groups.py`, `describe_groups.py` and `group_offsets.py`.
"""
