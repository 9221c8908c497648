"""Reads and writes `config.toml`, which holds the user's cluster profiles and console preferences.

Start with `config.py` for the file as a whole and `profile.py` for one profile. `table.py` provides the typed
access that all parsers use, and `connection.py` turns a profile into connection settings.
"""
