"""A gallery that shows the widgets with sample data.

Run it with `python -m ktui.widgets`. The app is in `gallery.py`.
"""
