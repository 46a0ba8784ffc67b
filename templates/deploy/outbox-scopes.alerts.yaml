  # The service itself reports these counters, so 'job' is the label of its own metrics endpoint.
  # A counter appears with its first count, which 'increase' alone would miss.
  - name: example-service-outbox-scopes
    rules:
      - alert: OutboxScopeCommitsEarly
        expr: sum by (scope, reason) ((outbox_early_commits_total{job="example-service"} unless outbox_early_commits_total{job="example-service"} offset 15m) or increase(outbox_early_commits_total{job="example-service"}[15m])) > 0
        labels:
          severity: warning
        annotations:
          summary: "The scope of {{ $labels.scope }} in example-service commits early ({{ $labels.reason }})."
          description: These requests lack the protection that their scope states. A crash can lose their event. The service's log explains the reason.
