# promtool test rules deploy/prometheus/alerts_test.yml
rule_files: [alerts.yml]
tests:
  - name: a restart is tolerated, an outage is not
    interval: 1m
    input_series:
      - { series: 'up{job="vordb", instance="a"}', values: "1 0 0 1x20" }
      - { series: 'up{job="vordb", instance="b"}', values: "1 0x20" }
    alert_rule_test:
      - { alertname: VorDBNodeDown, eval_time: 3m }
      - alertname: VorDBNodeDown
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: warning, job: vordb, instance: b }
            exp_annotations:
              summary: b does not respond to scrapes.
              runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbnodedown

  - name: a second node fails
    interval: 1m
    input_series:
      - { series: 'up{job="vordb", instance="a"}', values: "0x20" }
      - { series: 'up{job="vordb", instance="b"}', values: "1x5 0x15" }
      - { series: 'up{job="vordb", instance="c"}', values: "1x20" }
    alert_rule_test:
      - { alertname: VorDBSeveralNodesDown, eval_time: 5m }
      - alertname: VorDBSeveralNodesDown
        eval_time: 8m
        exp_alerts:
          - exp_labels: { severity: critical, job: vordb }
            exp_annotations:
              summary: 2 nodes of vordb are down.
              runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbseveralnodesdown

  - name: the only node is down, no node is ready, and one node of two is ready
    interval: 1m
    input_series:
      - { series: 'up{job="vordb-one", instance="a"}', values: "1x5 0x15" }
      - { series: 'vordb_ready{job="vordb-one", instance="a"}', values: "1x5 stale" }
      - { series: 'up{job="vordb-two", instance="b"}', values: "1x20" }
      - { series: 'vordb_ready{job="vordb-two", instance="b"}', values: "0x20" }
      - { series: 'up{job="vordb-two", instance="c"}', values: "1x20" }
      - { series: 'vordb_ready{job="vordb-two", instance="c"}', values: "1x5 0x5 1x10" }
      - { series: 'up{job="other", instance="d"}', values: "1x20" }
    alert_rule_test:
      - { alertname: VorDBNoNodeReady, eval_time: 6m }
      - alertname: VorDBNoNodeReady
        eval_time: 8m
        exp_alerts:
          - &only_node
            exp_labels: { severity: critical, job: vordb-one }
            exp_annotations:
              summary: No node of vordb-one is ready to serve requests.
              runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbnonodeready
          - exp_labels: { severity: critical, job: vordb-two }
            exp_annotations:
              summary: No node of vordb-two is ready to serve requests.
              runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbnonodeready
      - { alertname: VorDBNoNodeReady, eval_time: 15m, exp_alerts: [*only_node] }

  - name: the targets of one cluster vanish while another cluster is scraped
    interval: 1m
    input_series:
      - { series: 'up{job="vordb-one", instance="a"}', values: "1x5 stale" }
      - { series: 'up{job="vordb-two", instance="b"}', values: "1x5 stale" }
      - { series: 'up{job="vordb-two", instance="c"}', values: "1x20" }
    alert_rule_test:
      - { alertname: VorDBTargetsMissing, eval_time: 6m }
      - alertname: VorDBTargetsMissing
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: critical, job: vordb-one }
            exp_annotations:
              summary: Prometheus has no scrape targets for vordb-one.
              runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbtargetsmissing

  - name: all targets vanish, and stay away for more than a day
    interval: 1m
    input_series:
      - { series: 'up{job="vordb", instance="a"}', values: "1x5 stale" }
      - { series: 'up{job="other", instance="d"}', values: "1x1500" }
    alert_rule_test:
      - { alertname: VorDBTargetsMissing, eval_time: 6m }
      - alertname: VorDBTargetsMissing
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: critical, job: vordb }
            exp_annotations:
              summary: Prometheus has no scrape targets for vordb.
              runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbtargetsmissing
      - alertname: VorDBTargetsMissing
        eval_time: 25h
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: Prometheus has no scrape targets for any VorDB cluster.
              runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbtargetsmissing

  - name: a node never joins
    interval: 1m
    input_series:
      - { series: 'vordb_ready{job="vordb", instance="a"}', values: "0 1x20" }
      - { series: 'vordb_ready{job="vordb", instance="b"}', values: "0x20" }
    alert_rule_test:
      - { alertname: VorDBNodeNotReady, eval_time: 4m }
      - alertname: VorDBNodeNotReady
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, job: vordb, instance: b }
            exp_annotations:
              summary: b is running but does not serve requests.
              runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbnodenotready

  - name: only the view of ready nodes counts
    interval: 1m
    input_series:
      - { series: 'vordb_unavailable_partitions{job="vordb", instance="a"}', values: "0x5 12x10" }
      - { series: 'vordb_ready{job="vordb", instance="a"}', values: "1x20" }
      - { series: 'vordb_unavailable_partitions{job="vordb", instance="b"}', values: "256x20" }
      - { series: 'vordb_ready{job="vordb", instance="b"}', values: "0x20" }
    alert_rule_test:
      - { alertname: VorDBPartitionsUnavailable, eval_time: 5m }
      - alertname: VorDBPartitionsUnavailable
        eval_time: 8m
        exp_alerts:
          - exp_labels: { severity: critical, job: vordb }
            exp_annotations:
              summary: 12 partitions of vordb cannot meet the quorum of a bucket.
              runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbpartitionsunavailable

  - name: one link fails
    interval: 1m
    input_series:
      - { series: 'vordb_peer_up{job="vordb", instance="a", peer="c"}', values: "0x20" }
      - { series: 'vordb_peer_up{job="vordb", instance="b", peer="c"}', values: "1x20" }
    alert_rule_test:
      - { alertname: VorDBPeerUnreachable, eval_time: 9m }
      - alertname: VorDBPeerUnreachable
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: warning, job: vordb, peer: c }
            exp_annotations:
              summary: c is unreachable from 1 of the other members.
              runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbpeerunreachable

  - name: the error ratio rises from 0.5% to 10%
    interval: 1m
    input_series:
      - { series: 'vordb_unavailable_responses_total{job="vordb", instance="a"}', values: "0+5x10 150+100x20" }
      - { series: 'vordb_request_duration_seconds_count{job="vordb", instance="a", operation="put"}', values: "0+1000x31" }
    alert_rule_test:
      - { alertname: VorDBRequestsFailing, eval_time: 10m }
      - alertname: VorDBRequestsFailing
        eval_time: 25m
        exp_alerts:
          - exp_labels: { severity: critical, job: vordb }
            exp_annotations:
              summary: 10% of the requests to vordb fail with status 503.
              runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbrequestsfailing

  - name: a burst is tolerated, sustained shedding is not
    interval: 30s
    input_series:
      - { series: 'vordb_shed_requests_total{job="vordb", instance="a"}', values: "0 500x18 600+100x40" }
    alert_rule_test:
      - { alertname: VorDBOverloaded, eval_time: 8m }
      - alertname: VorDBOverloaded
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: vordb, instance: a }
            exp_annotations:
              summary: a is rejecting requests because of overload.
              runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordboverloaded

  - name: lag is expected while a member is down
    interval: 1m
    input_series:
      - { series: 'vordb_convergence_lag_seconds{job="vordb", instance="a"}', values: "600x30" }
      - { series: 'vordb_peer_up{job="vordb", instance="b", peer="c"}', values: "0x10 1x20" }
    alert_rule_test:
      - { alertname: VorDBReplicationLag, eval_time: 10m }
      - alertname: VorDBReplicationLag
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: vordb, instance: a }
            exp_annotations:
              summary: Replication lags by 10m 0s on a.
              runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbreplicationlag

  - name: the alert outlasts an automatic rebuild
    interval: 1m
    input_series:
      - { series: 'vordb_corrupt_vnodes{job="vordb", instance="a"}', values: "0x5 3 0x30" }
    alert_rule_test:
      - { alertname: VorDBDataCorrupt, eval_time: 5m }
      - alertname: VorDBDataCorrupt
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: critical, job: vordb, instance: a }
            exp_annotations:
              summary: a has detected corrupt data.
              runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbdatacorrupt

  - name: a compaction finds corruption
    interval: 1m
    input_series:
      - { series: 'vordb_store_corrupt{job="vordb", instance="a"}', values: "0x5 1x30" }
    alert_rule_test:
      - { alertname: VorDBDataCorrupt, eval_time: 5m }
      - alertname: VorDBDataCorrupt
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: critical, job: vordb, instance: a }
            exp_annotations:
              summary: a has detected corrupt data.
              runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbdatacorrupt

  - name: a scrub finds a difference
    interval: 1m
    input_series:
      - { series: 'vordb_scrub_differences_total{job="vordb", instance="a"}', values: "0x5 1x30" }
    alert_rule_test:
      - { alertname: VorDBDataCorrupt, eval_time: 5m }
      - alertname: VorDBDataCorrupt
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: critical, job: vordb, instance: a }
            exp_annotations:
              summary: a has detected corrupt data.
              runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbdatacorrupt

  - name: a disk that will last for weeks, and one that will not last a day
    interval: 1m
    input_series:
      - { series: 'vordb_disk_free_bytes{job="vordb", instance="a"}', values: "100000-1x60" }
      - { series: 'vordb_disk_reserve_bytes{job="vordb", instance="a"}', values: "1000x60" }
      - { series: 'vordb_disk_free_bytes{job="vordb", instance="b"}', values: "100000-100x60" }
      - { series: 'vordb_disk_reserve_bytes{job="vordb", instance="b"}', values: "1000x60" }
    alert_rule_test:
      - { alertname: VorDBDiskFilling, eval_time: 20m }
      - alertname: VorDBDiskFilling
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning, job: vordb, instance: b }
            exp_annotations:
              summary: The disk of b is nearly full, or will be within a day.
              runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbdiskfilling

  - name: free space falls below the reserve
    interval: 1m
    input_series:
      - { series: 'vordb_disk_free_bytes{job="vordb", instance="a"}', values: "1500x5 900x10" }
      - { series: 'vordb_disk_reserve_bytes{job="vordb", instance="a"}', values: "1000x20" }
    alert_rule_test:
      - { alertname: VorDBDiskFull, eval_time: 5m }
      - alertname: VorDBDiskFull
        eval_time: 8m
        exp_alerts:
          - exp_labels: { severity: critical, job: vordb, instance: a }
            exp_annotations:
              summary: a rejects new data because its disk is full.
              runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbdiskfull

  - name: a disk stops responding
    interval: 1m
    input_series:
      - { series: 'vordb_disk_pending_seconds{job="vordb", instance="a"}', values: "0 2 2 2 40x5" }
    alert_rule_test:
      - { alertname: VorDBDiskStalled, eval_time: 3m }
      - alertname: VorDBDiskStalled
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: critical, job: vordb, instance: a }
            exp_annotations:
              summary: A disk operation on a has been pending for 40s.
              runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbdiskstalled

  - name: syncs take up to 1 s
    interval: 1m
    input_series:
      - { series: 'vordb_disk_sync_duration_seconds_bucket{job="vordb", instance="a", le="0.5"}', values: "0x30" }
      - { series: 'vordb_disk_sync_duration_seconds_bucket{job="vordb", instance="a", le="1"}', values: "0+60x30" }
      - { series: 'vordb_disk_sync_duration_seconds_bucket{job="vordb", instance="a", le="+Inf"}', values: "0+60x30" }
    alert_rule_test:
      - { alertname: VorDBDiskSlow, eval_time: 5m }
      - alertname: VorDBDiskSlow
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: vordb, instance: a }
            exp_annotations:
              summary: The p99 fsync latency of a is 995ms.
              runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbdiskslow

  - name: one node counts fallbacks, and another restarts after a crash
    interval: 1m
    input_series:
      - { series: 'vordb_home_vnodes{job="vordb", instance="a"}', values: "20x40" }
      - { series: 'vordb_redis_fallbacks_total{job="vordb", instance="a"}', values: "0x14 7x25" }
      - { series: 'vordb_started_after_failure{job="vordb", instance="b"}', values: "0x14 1x25" }
      - { series: 'process_start_time_seconds{job="vordb", instance="b"}', values: "0x14 900x25" }
    alert_rule_test:
      - { alertname: VorDBRedisOrderLost, eval_time: 12m }
      - alertname: VorDBRedisOrderLost
        eval_time: 16m
        exp_alerts:
          - exp_labels: { severity: warning, job: vordb, instance: a }
            exp_annotations:
              summary: a reports a failure during which locks and limits in Redis databases with W + R <= N may not have been exact.
              runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbredisorderlost
          - exp_labels: { severity: warning, job: vordb, instance: b }
            exp_annotations:
              summary: b reports a failure during which locks and limits in Redis databases with W + R <= N may not have been exact.
              runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbredisorderlost
      - { alertname: VorDBRedisOrderLost, eval_time: 30m }

  - name: a failover is tolerated, keys that remain without a home are not
    interval: 1m
    input_series:
      - { series: 'vordb_homeless_partitions{job="vordb", instance="a"}', values: "0 21 0x3 64x10" }
      - { series: 'vordb_ready{job="vordb", instance="a"}', values: "1x20" }
    alert_rule_test:
      - { alertname: VorDBRedisKeysHomeless, eval_time: 1m }
      - alertname: VorDBRedisKeysHomeless
        eval_time: 8m
        exp_alerts:
          - exp_labels: { severity: critical, job: vordb }
            exp_annotations:
              summary: 64 partitions of vordb have no home replica for a consistent Redis database.
              runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbrediskeyshomeless

  - name: a site falls behind
    interval: 1m
    input_series:
      - { series: 'vordb_site_lag_seconds{job="vordb", instance="a", site="eu", from_site="us"}', values: "0x5 90x10" }
    alert_rule_test:
      - { alertname: VorDBSiteLag, eval_time: 5m }
      - alertname: VorDBSiteLag
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, job: vordb, site: eu, from_site: us }
            exp_annotations:
              summary: Site eu is 1m 30s behind site us.
              runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbsitelag

  - name: a clock falls behind
    interval: 1m
    input_series:
      - { series: 'vordb_peer_clock_ahead_seconds{job="vordb", instance="a", peer="b"}', values: "0.1x5 -4x10" }
    alert_rule_test:
      - { alertname: VorDBClockSkew, eval_time: 5m }
      - alertname: VorDBClockSkew
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, job: vordb, instance: a }
            exp_annotations:
              summary: The clock of a differs from a peer's by 4s.
              runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbclockskew

  - name: a certificate reaches its last 14 days
    interval: 1m
    input_series:
      - { series: 'vordb_certificate_expires_seconds{job="vordb", instance="a"}', values: "1209900-60x20" }
    alert_rule_test:
      - { alertname: VorDBCertificateExpiring, eval_time: 4m }
      - alertname: VorDBCertificateExpiring
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, job: vordb, instance: a }
            exp_annotations:
              summary: The TLS certificate of a expires in less than 14 days.
              runbook_url: file:///usr/share/doc/vordb/operations/runbooks.md#vordbcertificateexpiring
