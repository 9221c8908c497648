"""The parts that adding and removing a KRaft voter share. Start with `voter_operation.py`."""
