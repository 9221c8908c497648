"""The Topics screen, and the dialogs that create, change and delete topics.

Start with `view.py`. `rows.py` builds the table and `details.py` the pane below it. `changes.py` opens the
dialogs, and `choice.py` is the topic picker of the Records screen.
"""
