"""The `ktui user` commands for SCRAM users.

`commands.py` declares them, and `reading.py` implements `user list`.
"""
