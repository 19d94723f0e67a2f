# Recording rules for Prometheus (rule_files). They give craft's metrics the names that Cruise Control's
# PrometheusMetricSampler queries; the manual's page on balancing has the setup and the limits.
#
# The replication bytes are left out on purpose: with them, the model's inbound traffic is twice the true one.
groups:
  - name: craft-cruise-control
    interval: 15s # Cruise Control's query of the CPU needs two samples within a minute
    rules:
      - record: kafka_server_BrokerTopicMetrics_OneMinuteRate
        labels: {name: BytesInPerSec}
        expr: rate(kafka_server_brokertopicmetrics_bytesin_total{job="craft"}[1m])
      - record: kafka_server_BrokerTopicMetrics_OneMinuteRate
        labels: {name: BytesOutPerSec}
        expr: rate(kafka_server_brokertopicmetrics_bytesout_total{job="craft"}[1m])
      - record: kafka_server_BrokerTopicMetrics_OneMinuteRate
        labels: {name: MessagesInPerSec}
        expr: rate(kafka_server_brokertopicmetrics_messagesin_total{job="craft"}[1m])
      - record: kafka_server_BrokerTopicMetrics_OneMinuteRate
        labels: {name: TotalFetchRequestsPerSec}
        expr: rate(kafka_server_brokertopicmetrics_totalfetchrequests_total{job="craft"}[1m])
      - record: kafka_server_BrokerTopicMetrics_OneMinuteRate
        labels: {name: TotalProduceRequestsPerSec}
        expr: rate(kafka_server_brokertopicmetrics_totalproducerequests_total{job="craft"}[1m])
      - record: kafka_log_Log_Value
        labels: {name: Size}
        expr: kafka_log_log_size{job="craft"}
      # Delete this rule if Prometheus scrapes node_exporter on the brokers' machines. It makes Cruise Control
      # see the broker's CPU time as a share of one core. Controllers are left out, as they may share a broker's host.
      - record: node_cpu_seconds_total
        labels: {mode: idle}
        expr: >-
          timestamp(process_cpu_seconds_total{job="craft"}) - process_cpu_seconds_total{job="craft"}
          and on (job, instance) kafka_broker_info
