# Prometheus alert rules for the outbox of example-service. The label 'job' is what your scrape configuration gives the service.
groups:
  - name: example-service-outbox-recovery
    rules:
      - alert: OutboxNotDraining
        expr: max(outbox_pending_seconds{job="example-service"}) > 30
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Events of example-service wait for more than half a minute.
          description: Nothing is lost. The broker is down or refuses these events; the service's log says which. Requests go on, unless their client queues its sends.
      - alert: OutboxMessagesUnrouted
        expr: min(outbox_unrouted_seconds{job="example-service"}) > 300
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Events wait in the outbox of example-service, and none of its processes can send them.
          description: Deploy a release that has their route, or call recoverWith for its client.
      - alert: OutboxMessagesFailed
        expr: max(outbox_failed_count{job="example-service"}) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The recovery of example-service has given up on messages.
          description: "'outboxify ops failed' lists them with the reason; 'outboxify ops retry' sends them again."
      - alert: OutboxDatabaseFailing
        expr: max(increase(outbox_database_errors_total{job="example-service"}[5m])) > 3
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The queries of the recovery of example-service fail.
          description: Events may not be sent, and the gauges may be out of date. The service's log has the error.
      - alert: OutboxRecoveryStalled
        expr: sum(increase(outbox_samples_total{job="example-service"}[5m])) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The recovery of example-service has not read its table for five minutes.
          description: Its gauges are out of date. A query hangs, or the database is unreachable.
      - alert: OutboxRecoveryGone
        expr: absent(outbox_pending_seconds{job="example-service"})
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The recovery of example-service does not report.
          description: Nothing would show a backlog. OUTBOX_RECOVERY is off in every process, or the metrics endpoint lacks the outbox's metrics.
      - alert: OutboxScopesOff
        expr: sum by (scope) ((outbox_scopes_off_total{job="example-service"} unless outbox_scopes_off_total{job="example-service"} offset 15m) or increase(outbox_scopes_off_total{job="example-service"}[15m])) > 0
        labels:
          severity: warning
        annotations:
          summary: "OUTBOX_SCOPES has turned off the scope of {{ $labels.scope }} in example-service."
          description: Its handlers publish without the outbox, so a crash can lose an event. Unset the variable once its reason is gone.
