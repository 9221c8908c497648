"""Defines the single list of problems on which every health verdict is based.

Each package detects the problems of its own resources with pure functions: `cluster/problems/` for brokers,
controllers, partitions and disks, `groups/problems.py` for groups, and `connectors/problems.py` for connectors.
This package depends on none of them.

Start with `model.py`, which defines a problem. `tracker.py` merges the results, and determines which problem
explains which, when each began, and which is the worst.

To add a kind of problem, add a member to `ProblemKind`, a function that detects it, and its text in
`tui/problems/`.
"""
