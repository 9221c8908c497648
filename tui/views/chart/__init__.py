"""The throughput chart screen, which is implemented in `view.py`."""
