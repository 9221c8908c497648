"""General-purpose Textual widgets that know nothing about Kafka.

Widgets take plain values and post messages. Start with `text/cells.py`, which defines the values that they
draw, then `tables/big_table.py`. `tools/widget_gallery.py` shows them with sample data.
"""
