"""The code that the operations on consumer groups share.

Start in `coordinators.py`, which finds a group and sends requests to its coordinator. `offsets_operation.py`
has the base class of offset changes, and `readers.py` finds the groups that consume a topic.
"""
