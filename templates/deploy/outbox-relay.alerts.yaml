# Prometheus alert rules for the outbox of example-service. The label 'job' is what your scrape configuration gives the relay.
groups:
  - name: example-service-outbox
    rules:
      - alert: OutboxNotDraining
        expr: max(outbox_pending_seconds{job="example-service-outbox-relay"}) > 30
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Events of example-service wait for more than half a minute.
          description: The broker is down, the relay can't keep up, or the database is slow. Nothing is lost; the relay's log says which.
      - alert: OutboxMessagesUnrouted
        expr: max(outbox_unrouted_seconds{job="example-service-outbox-relay"}) > 300
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Events wait in the outbox of example-service, and its relay has no route for them.
          description: The relay's log names the type. Add its route, or start the relay of the service that shares this outbox.
      - alert: OutboxBacklogGrowing
        expr: max(delta(outbox_pending_count{job="example-service-outbox-relay"}[5m])) > 10000
        labels:
          severity: warning
        annotations:
          summary: More than 10,000 events of example-service have piled up within five minutes.
          description: More is stored than the relay publishes. Another relay beside it takes its share.
      - alert: OutboxRelayGone
        expr: absent(outbox_pending_seconds{job="example-service-outbox-relay"})
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The outbox relay of example-service does not report.
          description: Events are stored and not published until it runs again.
      - alert: OutboxMessagesFailed
        expr: max(outbox_failed_count{job="example-service-outbox-relay"}) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The relay of example-service has given up on messages.
          description: "'outboxify ops failed' lists them with the reason; 'outboxify ops retry' sends them again."
      - alert: OutboxBrokerUnreachable
        expr: sum(increase(outbox_publish_errors_total{job="example-service-outbox-relay",fault="broker"}[5m])) > 3
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The relay of example-service does not reach its broker.
      - alert: OutboxDatabaseFailing
        expr: max(increase(outbox_database_errors_total{job="example-service-outbox-relay"}[5m])) > 3
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The queries of the relay of example-service fail.
          description: Events may not be published, and the relay's gauges may be out of date. Its log has the error under 'database-fault' or 'sample-failed'.
      - alert: OutboxRelayStalled
        expr: sum(increase(outbox_samples_total{job="example-service-outbox-relay"}[5m])) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The relay of example-service has not read its table for five minutes.
          description: Its gauges are out of date. A query hangs, on a lock for example, or the database is unreachable.
      # While the relay repeats an event, that arrives twice and an inbox drops one copy. Delete this rule when no handler
      # at dual-publish has its events repeated. Where the inboxes of other services report as well, name the subscribers' jobs.
      - alert: OutboxCopiesMissing
        expr: sum(increase(inbox_duplicates_total[15m])) == 0 and sum(increase(outbox_published_total{job="example-service-outbox-relay"}[15m])) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Events of example-service arrive by one path only.
          description: The relay publishes, and no inbox drops a duplicate. Either the direct publish or the relay does not reach the subscribers.
  # A Node service reports this counter itself, and a Symfony service through its relay.
  - name: example-service-outbox-switch
    rules:
      - alert: OutboxScopesOff
        expr: sum by (scope) ((outbox_scopes_off_total{job=~"example-service(-outbox-relay)?"} unless outbox_scopes_off_total{job=~"example-service(-outbox-relay)?"} offset 15m) or increase(outbox_scopes_off_total{job=~"example-service(-outbox-relay)?"}[15m])) > 0
        labels:
          severity: warning
        annotations:
          summary: "OUTBOX_SCOPES has turned off the scope of {{ $labels.scope }} in example-service."
          description: Its handlers publish without the outbox, so a crash can lose an event. Unset the variable once its reason is gone.
