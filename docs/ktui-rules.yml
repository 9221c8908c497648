# Rules for Prometheus about ktui watch itself: a watcher that is dead cannot say so.
groups:
  - name: ktui
    rules:
      - alert: KtuiWatchDown
        expr: up{job="ktui"} == 0 or absent(up{job="ktui"})
        for: 2m
        labels: {severity: red}
        annotations: {summary: "ktui watch does not answer: nobody watches Kafka"}
      - alert: KtuiWatchStandsStill
        expr: time() - ktui_last_look_timestamp_seconds > 120 and ktui_up == 1
        for: 1m
        labels: {severity: red}
        annotations: {summary: "ktui watch answers, but no longer looks at the cluster"}
      - alert: KtuiAlertsWait
        expr: ktui_alerts_waiting > 0
        for: 5m
        labels: {severity: red}
        annotations: {summary: "{{ $labels.receiver }} takes no alerts"}
      - alert: KtuiReceiverUnreadable
        expr: ktui_receivers_unreadable > 0
        for: 5m
        labels: {severity: red}
        annotations: {summary: "ktui watch cannot read the address of an alert receiver; see its log"}
      - alert: KtuiWriteFails
        expr: ktui_write_fails == 1
        for: 5m
        labels: {severity: amber}
        annotations: {summary: "ktui watch cannot write its {{ $labels.what }}"}
