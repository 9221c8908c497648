"""Analyzes disk sizes over time.

`growth.py` predicts when a disk will be full, and `reassignment_progress.py` detects stalled reassignments.
"""
