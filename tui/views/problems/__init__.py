"""The Problems screen, which lists the cluster's problems, worst first.

Start with `view.py`. Its three tables come from `problem_rows.py` (all problems), `by_topic.py` (unhealthy
topics) and `rows.py` (unhealthy partitions). The details of the selected problem come from `details.py`,
`affected_clients.py` and `related_events.py`.
"""
