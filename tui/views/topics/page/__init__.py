"""The page of one topic: a summary, and tabs for its partitions, configs, clients, ACLs and history.

Start with `view.py`. `summary.py` formats the summary, the tabs are in `tabs/`, and the `*_rows.py` modules
build their rows.
"""
