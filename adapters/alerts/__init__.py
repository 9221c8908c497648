"""Alerts by cause, made of the one list of what is wrong.

`causes.py` says what of a picture is worth an alert, and whether something that is no longer listed is seen to be
well. `book.py` holds a cause back until it has lasted, and ends its alert when it has been well for a minute. Both are
pure. For each receiver (`receivers.py`) a courier (`courier.py`) sends what the book says that it has not heard yet.
"""
