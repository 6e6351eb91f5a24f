apiVersion: 1
providers:
  - name: VorDB
    type: file
    options:
      path: /etc/grafana/dashboards
