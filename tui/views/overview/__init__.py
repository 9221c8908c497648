"""The Overview screen: cluster health, brokers, throughput, consumer lag and recent events.

Start with `view.py`, which collects the data into `OverviewFacts` (`facts.py`). `layout.py` arranges the
panels, which are built by `traffic.py`, `topic_panels.py` and the `*_panel.py` modules.
"""
