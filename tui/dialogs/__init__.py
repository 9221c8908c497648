"""The forms and dialogs for cluster changes: input, plan, confirmation and outcome.

Start with `opening.py`, which collects input with `change_form.py` and then shows the plan with
`change_dialog.py`.
"""
