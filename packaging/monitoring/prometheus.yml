# Settings of Prometheus for a cluster whose nodes have craft.http.listener. The job is named craft, as
# the alerts have it.
global:
  scrape_interval: 15s
rule_files:
  - craft-alerts.yml
scrape_configs:
  - job_name: craft
    # For nodes that `craft secure init` has set up, with craft.http.listener=https://:9404:
    # scheme: https
    # tls_config: {ca_file: /etc/craft/secure/ca.pem}
    # authorization: {credentials_file: /etc/craft/secure/metrics.token}
    static_configs:
      # One entry for each cluster. The alerts and the dashboard tell them apart by this label.
      - labels: {cluster: main}
        targets:
          # Those of `craft cluster start --console`: write your own there, as broker-1:9404.
          - 127.0.0.1:13092
          - 127.0.0.1:13093
          - 127.0.0.1:13094
          - 127.0.0.1:14092
          - 127.0.0.1:14093
          - 127.0.0.1:14094
