"""The ktui application, which connects the Kafka adapters to the widgets.

`cli/` is the command line, `application/` is the interactive console and `views/` holds its screens.
"""
