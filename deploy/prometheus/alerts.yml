# Alert rules for VorDB. Each cluster needs its own scrape job, with "vordb" in its name.
# No other job may have such a name.
# docs/operations/runbooks.md explains each alert.
groups:
  - name: vordb
    rules:
      - alert: VorDBNodeDown
        expr: up{job=~".*vordb.*"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not respond to scrapes."
          runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbnodedown

      - alert: VorDBSeveralNodesDown
        expr: count by (job) (up{job=~".*vordb.*"} == 0) >= 2
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} nodes of {{ $labels.job }} are down."
          runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbseveralnodesdown

      - alert: VorDBNoNodeReady
        expr: count by (job) (up{job=~".*vordb.*"}) unless on (job) (vordb_ready == 1)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No node of {{ $labels.job }} is ready to serve requests."
          runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbnonodeready

      - alert: VorDBTargetsMissing
        expr: |-
          (count by (job) (count_over_time(up{job=~".*vordb.*"}[1d])) unless on (job) up)
            or on () absent(up{job=~".*vordb.*"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'Prometheus has no scrape targets for {{ or $labels.job "any VorDB cluster" }}.'
          runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbtargetsmissing

      - alert: VorDBNodeNotReady
        expr: vordb_ready == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is running but does not serve requests."
          runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbnodenotready

      - alert: VorDBPartitionsUnavailable
        expr: max by (job) (vordb_unavailable_partitions and vordb_ready == 1) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} cannot meet the quorum of a bucket."
          runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbpartitionsunavailable

      - alert: VorDBPeerUnreachable
        expr: count by (job, peer) (vordb_peer_up == 0)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.peer }} is unreachable from {{ $value }} of the other members."
          runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbpeerunreachable

      - alert: VorDBRequestsFailing
        expr: |-
          sum by (job) (rate(vordb_unavailable_responses_total[5m]))
            / sum by (job) (rate(vordb_request_duration_seconds_count[5m])) > 0.01
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.job }} fail with status 503."
          runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbrequestsfailing

      - alert: VorDBOverloaded
        expr: rate(vordb_shed_requests_total[1m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is rejecting requests because of overload."
          runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordboverloaded

      - alert: VorDBReplicationLag
        expr: |-
          vordb_convergence_lag_seconds > 300
            unless on (job) (vordb_peer_up == 0)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Replication lags by {{ $value | humanizeDuration }} on {{ $labels.instance }}."
          runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbreplicationlag

      - alert: VorDBRedisOrderLost
        # A crash also loses the node's count of fallbacks, so the restart after it is reported too.
        expr: |-
          (increase(vordb_redis_fallbacks_total[10m]) > 0
            or vordb_redis_fallbacks_total > 0 unless vordb_redis_fallbacks_total offset 10m
            or increase(vordb_lost_members_total[10m]) > 0
            or vordb_started_after_failure == 1 and time() - process_start_time_seconds < 600)
          and on (job) max by (job) (vordb_home_vnodes) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reports a failure during which locks and limits in Redis databases with W + R <= N may not have been exact."
          runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbredisorderlost

      - alert: VorDBRedisKeysHomeless
        expr: max by (job) (vordb_homeless_partitions and vordb_ready == 1) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have no home replica for a consistent Redis database."
          runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbrediskeyshomeless

      - alert: VorDBDataCorrupt
        expr: |-
          max_over_time(vordb_corrupt_vnodes[1h]) > 0
            or max_over_time(vordb_store_corrupt[1h]) > 0
            or increase(vordb_scrub_differences_total[1h]) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has detected corrupt data."
          runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbdatacorrupt

      - alert: VorDBDiskFilling
        expr: |-
          vordb_disk_free_bytes < 2 * vordb_disk_reserve_bytes
            or predict_linear(vordb_disk_free_bytes[6h], 86400) < vordb_disk_reserve_bytes
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full, or will be within a day."
          runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbdiskfilling

      - alert: VorDBDiskFull
        expr: vordb_disk_free_bytes < vordb_disk_reserve_bytes
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} rejects new data because its disk is full."
          runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbdiskfull

      - alert: VorDBDiskStalled
        expr: vordb_disk_pending_seconds >= 5
        for: 15s
        labels: { severity: critical }
        annotations:
          summary: "A disk operation on {{ $labels.instance }} has been pending for {{ $value | humanizeDuration }}."
          runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbdiskstalled

      - alert: VorDBDiskSlow
        expr: histogram_quantile(0.99, rate(vordb_disk_sync_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The p99 fsync latency of {{ $labels.instance }} is {{ $value | humanizeDuration }}."
          runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbdiskslow

      - alert: VorDBSiteLag
        expr: max by (job, site, from_site) (vordb_site_lag_seconds) > 60
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Site {{ $labels.site }} is {{ $value | humanizeDuration }} behind site {{ $labels.from_site }}."
          runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbsitelag

      - alert: VorDBClockSkew
        expr: max by (job, instance) (abs(vordb_peer_clock_ahead_seconds)) > 2.5
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from a peer's by {{ $value | humanizeDuration }}."
          runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbclockskew

      - alert: VorDBCertificateExpiring
        expr: vordb_certificate_expires_seconds < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: "The TLS certificate of {{ $labels.instance }} expires in less than 14 days."
          runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbcertificateexpiring
