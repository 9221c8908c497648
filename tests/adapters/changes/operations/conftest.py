from tests.adapters.changes.operations.group_stage import stage

__all__ = ["stage"]
