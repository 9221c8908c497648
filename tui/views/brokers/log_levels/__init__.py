"""The screen that lists and sets the log levels of one broker. Start with `view.py`."""
