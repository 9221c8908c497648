"""Forms and dialogs that validate input as it is typed.

Start with `dialog.py` for the common frame, then `form.py` and `confirm.py`.
"""
