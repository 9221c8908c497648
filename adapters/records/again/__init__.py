"""A record that is sent again: as texts to edit, and from those as a new record.

What was not edited keeps its bytes. What was is written as the original was: by its schema, as JSON, text or bytes.
"""
