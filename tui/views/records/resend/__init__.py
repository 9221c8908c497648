"""The form that resends a record, optionally after editing it.

`opening.py` loads the record and opens the form in `form.py`, which marks the edited fields.
`preview.py` describes the differences and the groups that will consume the record twice.
"""
