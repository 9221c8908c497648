"""The base classes for operations that change a schema registry, defined in `schema_operation.py`."""
