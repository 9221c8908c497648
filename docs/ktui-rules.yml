# Prometheus alerting rules for ktui watch itself, which cannot report its own failure.
groups:
  - name: ktui
    rules:
      - alert: KtuiWatchDown
        expr: up{job="ktui"} == 0 or absent(up{job="ktui"})
        for: 2m
        labels: {severity: red}
        annotations: {summary: "ktui watch is down, so Kafka is not being monitored"}
      - alert: KtuiWatchStandsStill
        expr: time() - ktui_last_look_timestamp_seconds > 120 and ktui_up == 1
        for: 1m
        labels: {severity: red}
        annotations: {summary: "ktui watch is up, but has stopped polling the cluster"}
      - alert: KtuiAlertsWait
        expr: ktui_alerts_waiting > 0
        for: 5m
        labels: {severity: red}
        annotations: {summary: "{{ $labels.receiver }} is not accepting alerts"}
      - alert: KtuiReceiverUnreadable
        expr: ktui_receivers_unreadable > 0
        for: 5m
        labels: {severity: red}
        annotations: {summary: "ktui watch cannot read an alert receiver's URL; see its log"}
      - alert: KtuiWriteFails
        expr: ktui_write_fails == 1
        for: 5m
        labels: {severity: amber}
        annotations: {summary: "ktui watch cannot write its {{ $labels.what }}"}
      # This fires for an hour after the switch, so that a large cluster does not alert permanently.
      - alert: KtuiMetricsAggregated
        expr: ktui_aggregated == 1 unless max_over_time(ktui_aggregated[1d] offset 1h) == 1
        labels: {severity: amber}
        annotations: {summary: "The metrics of {{ $labels.what }} have no partition label; check your dashboards, or use --per-partition"}
