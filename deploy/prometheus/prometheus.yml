# The configuration of deploy/docker/compose.yaml. For a cluster with TLS and authentication, see
# docs/operations/monitoring.md.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: vordb
    static_configs:
      - targets: ["node1:4001", "node2:4001", "node3:4001"]
