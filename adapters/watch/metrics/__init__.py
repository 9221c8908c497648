"""Exports Prometheus metrics under the names of kafka_exporter and kafka-lag-exporter, which dashboards expect.

A scrape sends no requests to Kafka. Start with `exporter.py`, which keeps offsets and groups up to date and
periodically renders a metrics page on a thread. `server.py` serves the latest page. Each page is built from
scratch, so deleted resources disappear from it, and unknown values are omitted.
"""
