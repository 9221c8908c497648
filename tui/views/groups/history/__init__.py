"""The screen that shows a consumer group's past, as read from `__consumer_offsets`.

Start with `view.py`. `rows.py` formats the summary, the lag chart and the events.
"""
