"""Seeded key searches, each with the records that it must find. They do not depend on ktui.

Start with `generate` in `topics.py`.
"""
