"""What ktui works out about topics, with one package for each `ktui topic` subcommand that needs one.

A topic's model is in `cluster/topics.py`, and its changes are in `changes/`.
"""
