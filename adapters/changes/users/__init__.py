"""The base classes for operations that change SCRAM users, defined in `credentials.py`."""
