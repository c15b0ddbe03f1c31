# Each alert has a page of what to do: docs/operations/kubernetes.md, under its name.
groups:
  - name: stator
    rules:
      - alert: StatorOperatorAway
        expr: absent(stator_operator_lease_held == 1)
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: No operator of Stator works.
          description: >-
            Nobody holds the Lease. Items are read and written all the same; nothing is repaired,
            scaled, renewed or changed until an operator works again.
      - alert: StatorOperatorFails
        expr: sum by (kind) (increase(stator_operator_reconcile_failures_total[15m])) > 5
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The operator cannot work on objects of kind {{ $labels.kind }}.
          description: Its log says why, with the name of each object.
      - alert: StatorOperatorWatchBehind
        expr: max by (kind) (stator_operator_watch_is_behind) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The operator's watch of {{ $labels.kind }} does not tell what has changed.
          description: It should have ended itself by its liveness probe; end its pod.
      - alert: StatorPoolNotReady
        expr: >-
          max by (namespace, name)
          (stator_operator_condition{kind="StoragePool", type="Ready"}) == 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: Storage pods of pool {{ $labels.namespace }}/{{ $labels.name }} do not serve.
          description: >-
            With one zone away everything is served; with two, no write is taken.
      - alert: StatorReplicasLacking
        expr: >-
          max by (namespace, name)
          (stator_operator_condition{kind="StoragePool", type="FullyReplicated"}) == 0
        for: 15m
        labels:
          severity: critical
        annotations:
          summary: Partitions of pool {{ $labels.namespace }}/{{ $labels.name }} lack a replica.
          description: The next loss may stop their writes. Replicas are usually made anew in minutes.
      - alert: StatorSupervisorSilent
        expr: >-
          max by (namespace, name)
          (stator_operator_condition{kind="StoragePool", type="FullyReplicated"}) == -1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Nobody knows how the partitions of pool {{ $labels.namespace }}/{{ $labels.name }} are.
          description: >-
            Its supervisor does not answer the operator. Items are served; tables are not changed,
            replicas are not moved or made anew, pods are not restarted for a new template.
      - alert: StatorNotAccepted
        expr: max by (kind, namespace, name) (stator_operator_condition{type="Accepted"}) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.kind }} {{ $labels.namespace }}/{{ $labels.name }} wants what cannot be."
          description: Its condition Accepted says what to change.
      - alert: StatorCertificateEnds
        expr: >-
          min by (namespace, name)
          (stator_operator_certificate_end_timestamp_seconds) - time() < 7 * 86400
        for: 1h
        labels:
          severity: critical
        annotations:
          summary: The certificate of pool {{ $labels.namespace }}/{{ $labels.name }} ends within a week.
          description: It should have been renewed. When it ends, pods refuse each other's new connections.
      - alert: StatorRequestsFail
        expr: >-
          sum by (namespace) (rate(stator_gateway_requests_total{error=~"InternalServerError|ServiceUnavailable"}[5m]))
          / sum by (namespace) (rate(stator_gateway_requests_total[5m])) > 0.01
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: More than one request in a hundred fails in namespace {{ $labels.namespace }}.
          description: Clients are answered 500 or 503. Usually a partition has no leader, or a disk is full.
      - alert: StatorVolumeNearlyFull
        expr: >-
          kubelet_volume_stats_available_bytes{persistentvolumeclaim=~"data-.+-[0-9]+"}
          / kubelet_volume_stats_capacity_bytes < 0.15
          and on (namespace) stator_operator_condition{kind="StoragePool", type="Ready"}
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: Volume {{ $labels.namespace }}/{{ $labels.persistentvolumeclaim }} is nearly full.
          description: >-
            A full volume takes no writes. Make spec.volume.size of its pool larger, or give the pool
            more pods.
      - alert: StatorArchiveFails
        expr: >-
          max by (namespace, name)
          (stator_operator_condition{kind="StoragePool", type="Archiving"}) == 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: Changes of pool {{ $labels.namespace }}/{{ $labels.name }} do not reach its object store.
          description: Items are served, but what is written now cannot be restored. The condition Archiving says why.
      - alert: StatorBackupFails
        expr: >-
          max by (namespace, name)
          (stator_operator_condition{kind="ScheduledBackup", type="Succeeded"}) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The last backup of schedule {{ $labels.namespace }}/{{ $labels.name }} has failed or is overdue.
          description: Its condition Succeeded says why. Older backups are kept.
      - alert: StatorRehearsalFails
        expr: >-
          max by (namespace, name)
          (stator_operator_condition{kind="Rehearsal", type="Succeeded"}) == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Rehearsal {{ $labels.namespace }}/{{ $labels.name }} has failed or is overdue.
          description: A real restore may fail too. Its condition Succeeded says why.
      - alert: StatorRegionUnreachable
        expr: min by (namespace, region) (stator_replication_link_up) == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Namespace {{ $labels.namespace }} has no link to Region {{ $labels.region }}.
          description: Items are served here, and changes are kept for that Region.
      - alert: StatorReplicationLags
        expr: max by (namespace, table, receiving_region) (stator_replication_lag_seconds) > 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Region {{ $labels.receiving_region }} is over a minute behind table {{ $labels.namespace }}/{{ $labels.table }}.
          description: Its clients read old items, and what it lacks would be lost with this Region.
      - alert: StatorReplicationBacklog
        expr: sum by (namespace, table, receiving_region) (stator_replication_pending) > 100000
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Over 100,000 changes of table {{ $labels.namespace }}/{{ $labels.table }} wait for Region {{ $labels.receiving_region }}.
          description: They take room on the volumes until it has them.
      - alert: StatorRegionClocksDiffer
        expr: max by (namespace, region) (abs(stator_replication_clock_skew_seconds)) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The clock of Region {{ $labels.region }} differs from that of namespace {{ $labels.namespace }}.
          description: Of two concurrent writes, the earlier may win.
      - alert: StatorGlobalTableFails
        expr: >-
          max by (namespace, name)
          (stator_operator_condition{kind="GlobalTable", type="Replicating"}) == 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: GlobalTable {{ $labels.namespace }}/{{ $labels.name }} does not replicate to all its Regions.
          description: Its condition Replicating says which Region, and what to change.
      - alert: StatorStrongTableHasNoLeader
        expr: max by (namespace, table) (stator_journal_has_leader) == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: Strong table {{ $labels.namespace }}/{{ $labels.table }} has no leader that this Region reaches.
          description: Writes and strongly consistent reads fail here until it reaches a second Region.
      - alert: StatorStrongTableLogGrows
        expr: max by (namespace, table) (stator_journal_kept_entries) > 100000
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Strong table {{ $labels.namespace }}/{{ $labels.table }} keeps over 100,000 log entries that a Region lacks.
          description: They take room on the volumes until all three Regions have them.
