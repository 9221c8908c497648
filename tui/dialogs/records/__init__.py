"""The form for producing a record.

`produce_form.py` is the dialog, and `new_record.py` validates and converts its input.
"""
