# Prometheus alert rules for the connector of example-service, on the figures of postgres_exporter.
# Its collector and metric prefix are replication_slots since version 0.20, and replication_slot before. The rules match both.
groups:
  - name: example-service-outbox-connector
    rules:
      - alert: OutboxConnectorGone
        expr: max({__name__=~"pg_replication_slots?_slot_is_active", slot_name="example_service_outbox"}) == 0 or absent({__name__=~"pg_replication_slots?_slot_is_active", slot_name="example_service_outbox"})
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Nothing reads the outbox of example-service.
          description: Events are stored and not published, and the database keeps its log for them. Kafka Connect's status of the connector says why.
      - alert: OutboxConnectorBehind
        expr: max({__name__=~"pg_replication_slots?_slot_current_wal_lsn", slot_name="example_service_outbox"} - {__name__=~"pg_replication_slots?_slot_confirmed_flush_lsn", slot_name="example_service_outbox"}) > 1e9
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The connector of example-service is more than 1 GB of log behind its database.
      - alert: OutboxConnectorLosesEvents
        expr: min({__name__=~"pg_replication_slots?_safe_wal_size_bytes", slot_name="example_service_outbox"}) < 4e9
        labels:
          severity: critical
        annotations:
          summary: The slot of example-service is about to be lost.
          description: The database drops what the connector has not read when max_slot_wal_keep_size is reached. Raise it, or bring the connector back, before that.
