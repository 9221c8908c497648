"""The Schemas screen, which lists Schema Registry subjects and shows their versions.

Start with `view.py`. `rows.py` builds the rows and the schema text, and `changes.py` opens the dialogs.
"""
