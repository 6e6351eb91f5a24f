# A three-node cluster with Prometheus and Grafana, for evaluation on one machine. It has no
# encryption or authentication, so all ports are published on the loopback address only.
#
#   docker compose -f deploy/docker/compose.yaml up --build
x-node: &node
  image: vordb
  restart: on-failure
  stop_grace_period: 1h
  read_only: true
  ulimits:
    nofile: 65536
  healthcheck:
    test: [CMD, vordb-cli, status]
    interval: 10s

x-settings: &settings
  VORDB_SEED_NODES: node1:7001,node2:7001,node3:7001
  VORDB_REDIS_PORT: "6379"
  VORDB_INSECURE: "true"
  VORDB_BLOCK_CACHE_SIZE_MB: "128"
  VORDB_CACHE_SIZE_MB: "64"

services:
  node1:
    <<: *node
    build: { context: ../.., dockerfile: deploy/docker/Dockerfile }
    environment: { <<: *settings, VORDB_NODE_ID: node1, VORDB_ADVERTISE: node1 }
    ports: ["127.0.0.1:4001:4001", "127.0.0.1:5001:5001", "127.0.0.1:6381:6379"]
    volumes: ["node1:/var/lib/vordb"]

  # These two use the image that node1 builds.
  node2:
    <<: *node
    pull_policy: never
    depends_on: [node1]
    environment: { <<: *settings, VORDB_NODE_ID: node2, VORDB_ADVERTISE: node2 }
    ports: ["127.0.0.1:4002:4001", "127.0.0.1:5002:5001", "127.0.0.1:6382:6379"]
    volumes: ["node2:/var/lib/vordb"]

  node3:
    <<: *node
    pull_policy: never
    depends_on: [node1]
    environment: { <<: *settings, VORDB_NODE_ID: node3, VORDB_ADVERTISE: node3 }
    ports: ["127.0.0.1:4003:4001", "127.0.0.1:5003:5001", "127.0.0.1:6383:6379"]
    volumes: ["node3:/var/lib/vordb"]

  prometheus:
    image: prom/prometheus:v2.53.3
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ../prometheus:/etc/prometheus:ro
      - prometheus:/prometheus

  grafana:
    image: grafana/grafana:11.4.0
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/vordb.json
    ports: ["127.0.0.1:3000:3000"]
    volumes:
      - ../grafana/provisioning:/etc/grafana/provisioning:ro
      - ../grafana/dashboards:/etc/grafana/dashboards:ro

volumes:
  node1:
  node2:
  node3:
  prometheus:
