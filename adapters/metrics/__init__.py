"""Metrics for Prometheus, by the names that dashboards know: those of kafka_exporter and of kafka-lag-exporter.

Nobody is asked when Prometheus asks. `exporter.py` keeps offsets and groups fresh and writes a page of them now and
then, on a thread; `server.py` hands out the newest. A page is made afresh each time, so that nothing deleted stays on
it, and what is not known is left out.
"""
