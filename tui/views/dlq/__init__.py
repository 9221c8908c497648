"""The screens for inspecting dead-letter topics and sending their records back.

Start with `view.py`, which groups a topic's dead letters by cause. `choice.py` lists candidate topics,
`comparison.py` shows a dead letter next to its original record, and `changes.py` sends dead letters back.
"""
