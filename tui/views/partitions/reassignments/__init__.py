"""The Reassignments screen, which shows the progress of running partition reassignments.

`view.py` polls the cluster, and `rows.py` computes the copy rates and builds the rows.
"""
