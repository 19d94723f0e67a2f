# Alerts for Prometheus (rule_files). Each says what is wrong and how to look at it; `craft doctor`
# says more. Times are long enough for a rolling restart to pass unseen.
groups:
  - name: craft
    rules:
      - alert: CraftNoActiveController
        expr: sum(kafka_controller_kafkacontroller_activecontrollercount) != 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} active controllers: there must be one"
          action: "craft quorum status; without a majority the metadata cannot change, see runbook-quorum-lost"
      - alert: CraftNodeSilent
        expr: up{job="craft"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not responding"
          action: "check its log: journalctl -u craft-broker@N or craft-controller@N"
      - alert: CraftBrokerFenced
        expr: max(kafka_controller_kafkacontroller_fencedbrokercount) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} brokers are fenced"
          action: "craft broker list shows which, since when and why; run craft broker unregister for a decommissioned one"
      - alert: CraftPartitionsOffline
        expr: max(kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions are offline: they have no leader"
          action: "craft topic describe --unavailable; restart a broker that has a replica"
      - alert: CraftUnderMinIsr
        expr: sum(kafka_server_replicamanager_underminisrpartitioncount) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions are below min.insync.replicas and reject acks=all"
          action: "craft doctor; restart the missing brokers"
      - alert: CraftUnderReplicated
        expr: sum(kafka_server_replicamanager_underreplicatedpartitions) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions are under-replicated"
          action: "craft doctor names them and the lagging broker"
      - alert: CraftUncleanElection
        expr: sum(increase(kafka_controller_controllerstats_uncleanleaderelections_total[10m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "an unclean election may have lost records"
          action: "the active controller's log has a line \"unclean election\" with what may be lost"
      - alert: CraftLogDirectoryFailed
        expr: kafka_log_logmanager_offlinelogdirectorycount > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has lost a log directory"
          action: "its log names the directory and the cause; repair the disk and restart the broker"
      - alert: CraftLogDamaged
        expr: craft_log_unrepairable_replicas > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} damaged replicas that it cannot repair"
          action: "craft doctor names them; bring the other replicas back into the ISR"
      - alert: CraftDiskCorruptsData
        expr: increase(craft_log_damaged_segments_total[1d]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found damaged segments"
          action: "its log names the directory; check that disk, and run craft log scrub"
      - alert: CraftDiskAlmostFull
        expr: craft_log_directory_free_bytes / craft_log_directory_total_bytes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.directory }} has {{ $value | humanizePercentage }} left"
          action: "lower retention.ms or retention.bytes of the largest topics, or add brokers, and craft rebalance plan"
      - alert: CraftDiskFullSoon
        expr: predict_linear(craft_log_directory_free_bytes[1h], 4 * 3600) < 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.directory }} will be full within four hours"
          action: "lower retention.ms or retention.bytes of the largest topics, or add brokers, and craft rebalance plan"
      - alert: CraftGroupLags
        expr: max by (consumergroup, topic) (kafka_consumergroup_lag_seconds) > 300
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.consumergroup }} is {{ $value | humanizeDuration }} behind in {{ $labels.topic }}"
          action: "craft group describe {{ $labels.consumergroup }}: check that all members are running, or add more"
      - alert: CraftQueueLags
        expr: max by (group, topic) (craft_share_oldest_record_age_seconds) > 300
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "a record of {{ $labels.topic }} has waited {{ $value | humanizeDuration }} for the share group {{ $labels.group }}"
          action: "craft group describe {{ $labels.group }}: check that its members are running, or add more"
      - alert: CraftDeadLettersWait
        expr: sum by (group, topic) (craft_share_dead_letters_waiting) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "dead letters of {{ $labels.group }} for {{ $labels.topic }} are not being written"
          action: "the leader's log names the cause under 'dead letters not written'; the queue stops when too many wait"
      - alert: CraftTransactionHangs
        expr: sum(kafka_server_replicamanager_partitionswithlatetransactionscount) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "a hanging transaction blocks read_committed consumers"
          action: "craft txn abort --hanging"
      - alert: CraftTooManyProducerIds
        expr: kafka_server_replicamanager_produceridcount / craft_producer_ids_max > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is close to evicting idle producers, or does so already"
          action: "find the client that keeps creating producers, or raise craft.producer.ids.max"
      - alert: CraftLoopBusy
        expr: kafka_network_socketserver_networkprocessoravgidle_percent < 0.2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a main loop that is only {{ $value | humanizePercentage }} idle"
          action: "move leaders to other brokers: craft rebalance plan; or add brokers"
      - alert: CraftMetadataDiskSlow
        expr: histogram_quantile(0.99, rate(craft_metadata_sync_seconds_bucket[5m])) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} takes {{ $value | humanizeDuration }} to write metadata"
          action: "give metadata.log.dir a disk of its own"
      - alert: CraftDescriptorsScarce
        expr: process_open_fds{job="craft"} / process_max_fds{job="craft"} > 0.7
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors"
          action: "raise LimitNOFILE of its unit; above 75 %, new connections wait"
      - alert: CraftClockOff
        expr: abs(craft_time_seconds - timestamp(craft_time_seconds)) > 5
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "the clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} off"
          action: "check timedatectl; retention and timestamps depend on the clock"
      - alert: CraftClockUnconfirmed
        expr: craft_clock_unconfirmed > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has suspended retention by time, as the other nodes do not confirm its clock"
          action: "check timedatectl on all nodes before the disks fill up"
      - alert: CraftStoreFailing
        expr: craft_remote_store_failing_seconds > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot use the object store: its disks fill, and old records cannot be read"
          action: "craft doctor names the cause"
      - alert: CraftStoreMissing
        expr: craft_remote_store_missing > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "the cluster has tiered storage, but {{ $labels.instance }} has no object store"
          action: "give it the craft.remote.* settings of the other nodes"
      - alert: CraftRemoteObjectDamaged
        expr: increase(craft_remote_damaged_objects_total[10m]) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has read an object that is missing or damaged"
          action: "its log names the key; restore it from the bucket's versions, and check the lifecycle rules"
      - alert: CraftRemoteCopyBehind
        expr: craft_remote_copy_lag_seconds > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has records that have waited {{ $value | humanizeDuration }} for the object store"
          action: "craft doctor; the limit here is the default of craft.remote.max.lag.ms"
      - alert: CraftBackupOld
        expr: craft_archive_backup_age_seconds > 300
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "the last metadata backup is {{ $value | humanizeDuration }} old"
          action: "craft doctor; until then no object is deleted, and a restore lacks the latest changes"
      - alert: CraftRestoreBehind
        expr: craft_archive_restore_lag_seconds > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "a restore could lose the records of the last {{ $value | humanizeDuration }}"
          action: "craft doctor; look for offline partitions and open transactions. With remote.copy.lag.* raise the limit here"
      - alert: CraftArchiveSuperseded
        expr: craft_archive_superseded > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "a restored cluster has taken over this cluster's archive"
          action: "move the clients, and shut this cluster down"
