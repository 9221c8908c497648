"""Resending a record: converts it to editable text and builds a new record from the edits.

Unedited parts keep their exact bytes. Edited parts are encoded like the original: with its schema, or as JSON,
text or bytes. Start with `loader.py`, which creates the `ResendDraft` defined in `draft.py`.
"""
