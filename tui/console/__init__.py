"""The state that all screens share: the current cluster state, the clock and the settings.

Start with `state.py`. `feed.py` defines the interface to the data pipeline, and `state_mailbox.py` passes its
updates to the UI thread.
"""
