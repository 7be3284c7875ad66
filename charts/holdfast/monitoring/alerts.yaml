# Prometheus alerting rules for Holdfast. The chart turns this file into a PrometheusRule. On a machine, name it in
# `rule_files`. There the series have no `namespace` label, which the rules do not need.
groups:
  - name: holdfast
    rules:
      - alert: HoldfastTargetDown
        expr: up{job=~".*holdfast.*"} == 0 or holdfast_metrics_source_up == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A component cannot be scraped, so its alerts cannot fire.
          runbook_url: docs/operations/alerts.md#holdfasttargetdown

      - alert: HoldfastReconcileFailing
        expr: >-
          sum by (namespace, app) (increase(holdfast_reconcile_errors_total[5m])) > 0
          or max by (job) (holdfast_controller_leader) == 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The controller keeps failing, or has no leader.
          runbook_url: docs/operations/alerts.md#holdfastreconcilefailing

      - alert: HoldfastAppFailing
        expr: >-
          max by (namespace, app) (holdfast_app_state{state="failing"}) == 1
          or max by (namespace, app) (holdfast_migrations_failed) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A release, a migration or a component has failed.
          runbook_url: docs/operations/alerts.md#holdfastappfailing

      - alert: HoldfastInstancesMissing
        expr: >-
          max by (namespace, app, service) (holdfast_service_instances{state="ready"})
          < max by (namespace, app, service) (holdfast_service_instances_desired)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: A service has fewer ready instances than desired.
          runbook_url: docs/operations/alerts.md#holdfastinstancesmissing

      - alert: HoldfastHighErrorRate
        expr: >-
          sum by (namespace, app, proxy) (rate(haproxy_backend_http_responses_total{job=~".*holdfast.*", proxy!~"holdfast_.*", code="5xx"}[5m]))
          / sum by (namespace, app, proxy) (rate(haproxy_backend_http_responses_total{job=~".*holdfast.*"}[5m]))
          > 0.05
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: More than 5 % of a service's responses are server errors.
          runbook_url: docs/operations/alerts.md#holdfasthigherrorrate

      - alert: HoldfastSessionsLost
        expr: time() - max by (namespace, app, service) (holdfast_service_last_session_loss_timestamp_seconds > 0) < 900
        labels: { severity: warning }
        annotations:
          summary: Users have lost their sessions in the last 15 minutes.
          runbook_url: docs/operations/alerts.md#holdfastsessionslost

      - alert: HoldfastDatabaseDown
        expr: max by (namespace, app) (holdfast_component_ready{component="database"}) == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: The database is not ready.
          runbook_url: docs/operations/alerts.md#holdfastdatabasedown

      - alert: HoldfastDatabaseFailover
        expr: >-
          sum by (namespace, app) (max by (namespace, app, member) (max_over_time(holdfast_database_member_primary[15m])))
          > 1
        labels: { severity: info }
        annotations:
          summary: The database's primary has changed in the last 15 minutes.
          runbook_url: docs/operations/alerts.md#holdfastdatabasefailover

      - alert: HoldfastReplicaBehind
        expr: >-
          max by (namespace, app, member) (holdfast_database_replication_lag_seconds) > 30
          or max by (namespace, app, member) (holdfast_database_member_ready) == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: A database server is more than 30 seconds behind, or is not ready.
          runbook_url: docs/operations/alerts.md#holdfastreplicabehind

      - alert: HoldfastDatabaseDiverged
        expr: max by (namespace, app, member) (holdfast_database_member_differs) == 1
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: A database server has other data than the primary.
          runbook_url: docs/operations/alerts.md#holdfastdatabasediverged

      - alert: HoldfastDatabaseComparisonFailing
        expr: max by (namespace, app) (holdfast_database_comparison_failed) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The database's servers could not be compared or repaired.
          runbook_url: docs/operations/alerts.md#holdfastdatabasecomparisonfailing

      - alert: HoldfastDatabaseDiskFilling
        expr: >-
          max by (namespace, app, member) (holdfast_database_volume_used_bytes
          / (holdfast_database_volume_used_bytes + holdfast_database_volume_free_bytes)) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A database server's volume is more than 80 % full.
          runbook_url: docs/operations/alerts.md#holdfastdatabasediskfilling

      - alert: HoldfastLedgerStalled
        expr: >-
          max by (namespace, app) (holdfast_ledger_leading) == 0
          or max by (namespace, app) (holdfast_component_ready{component="ledger"}) == 0
          or sum by (namespace, app) (holdfast_ledger_queue_entries) > 5000
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: The ledger has no sequencer, or cannot keep up.
          runbook_url: docs/operations/alerts.md#holdfastledgerstalled

      - alert: HoldfastBackupStale
        expr: >-
          time() - max by (namespace, app) (holdfast_backup_newest_restorable_timestamp_seconds) > 300
          or max by (namespace, app) (holdfast_component_ready{component="backup"}) == 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: Recent writes cannot be restored, or backups are failing.
          runbook_url: docs/operations/alerts.md#holdfastbackupstale

      - alert: HoldfastSiteBehind
        expr: >-
          time() - min by (namespace, app) (holdfast_site_rows_timestamp_seconds)
          > 300 + max by (namespace, app) (holdfast_site_delay_seconds)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: A replica site lacks recent rows.
          runbook_url: docs/operations/alerts.md#holdfastsitebehind
