"""Line charts, area charts and sparklines drawn as text.

Start with `chart_data.py` for the input and `chart.py` for the widget. Only `plotting.py` imports plotext.
"""
