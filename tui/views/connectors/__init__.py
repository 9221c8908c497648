"""The Kafka Connect screens.

Start with `view.py` for the connector list and `connector_view.py` for a single connector. `changes.py` and
`forms.py` implement the commands that change connectors. `lines.py` is shared with the command line.
"""
