"""The certificates, users and passwords of a secured sandbox.

Start reading at `secured_files.py`. It issues certificates with `authority.py`, and `scram.py` creates the
users.
"""
