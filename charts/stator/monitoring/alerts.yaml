# The chart replaces the path in each runbook_url with its value prometheusRule.runbookUrl.
# Two pools may share a namespace, so pods' metrics are grouped by the PodMonitor's stator_dev_pool.
# A condition is compared before it is aggregated, so that a healthy object cannot hide another.
groups:
  - name: stator
    rules:
      - alert: StatorOperatorAway
        expr: absent(stator_operator_lease_held == 1)
        for: 10m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statoroperatoraway
          summary: No Stator operator is running.
          description: >-
            Nobody holds the Lease. Items are read and written all the same; nothing is repaired,
            scaled, renewed or changed until an operator works again.
      - alert: StatorOperatorFails
        expr: sum by (kind) (increase(stator_operator_reconcile_failures_total[15m])) > 5
        for: 15m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statoroperatorfails
          summary: The operator cannot work on objects of kind {{ $labels.kind }}.
          description: Its log says why, with the name of each object.
      - alert: StatorOperatorWatchBehind
        expr: max by (kind) (stator_operator_watch_is_behind) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statoroperatorwatchbehind
          summary: The operator's watch of {{ $labels.kind }} is missing changes.
          description: Its liveness probe should have restarted it. Delete its pod.
      - alert: StatorPoolNotReady
        expr: >-
          max by (namespace, name)
          (stator_operator_condition{kind="StoragePool", type="Ready"} == 0)
          unless on (namespace, name) stator_operator_condition{kind="StoragePool", type="Suspended"} == 1
        for: 10m
        labels:
          severity: critical
        annotations:
          runbook_url: docs/production/playbook.md#statorpoolnotready
          summary: Pods of pool {{ $labels.namespace }}/{{ $labels.name }} do not serve.
          description: >-
            With one zone down, everything is served; with two, no write is taken.
      - alert: StatorCheckUndecided
        expr: max by (namespace, pod) (stator_problem{cause="CheckUndecided"}) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statorcheckundecided
          summary: A check of a table's indexes cannot go on at pod {{ $labels.namespace }}/{{ $labels.pod }}.
          description: A wrong index entry would go unnoticed. `kubectl stator check --status` names the table and the reason.
      - alert: StatorCheckOverdue
        expr: max by (namespace, pod) (stator_problem{cause="CheckOverdue"}) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statorcheckoverdue
          summary: A check of a table's indexes is overdue at pod {{ $labels.namespace }}/{{ $labels.pod }}.
          description: A wrong index entry would go unnoticed. `kubectl stator check --status` names the table and its progress.
      - alert: StatorClockWrong
        expr: max by (namespace, pod) (stator_problem{cause="ClockWrong"}) == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          runbook_url: docs/production/playbook.md#statorclockwrong
          summary: The clock of pod {{ $labels.namespace }}/{{ $labels.pod }} is wrong.
          description: It disagrees with most of the pool. A storage pod leads nothing meanwhile. Fix its machine's time service.
      - alert: StatorCollectionTooLarge
        expr: max by (namespace, pod) (stator_problem{cause="CollectionTooLarge"}) == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statorcollectiontoolarge
          summary: One partition key in namespace {{ $labels.namespace }} has outgrown a partition.
          description: Its items stay on three pods, and may fill their volumes. `kubectl stator status` names the table, and `kubectl stator hot` the key.
      - alert: StatorKeyTooHot
        expr: max by (namespace, pod) (stator_problem{cause="KeyTooHot"}) == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statorkeytoohot
          summary: One partition key in namespace {{ $labels.namespace }} takes most of a storage pod's CPU.
          description: No split spreads it, so its requests will slow down. `kubectl stator status` names the table, and `kubectl stator hot` the key.
      - alert: StatorDiskHanging
        expr: max by (namespace, pod) (stator_problem{cause="DiskHanging"}) == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          runbook_url: docs/production/playbook.md#statordiskhanging
          summary: The disk of pod {{ $labels.namespace }}/{{ $labels.pod }} hangs.
          description: Others lead its partitions, which have two good copies. Fix or replace its volume.
      - alert: StatorDiskSlow
        expr: max by (namespace, pod) (stator_problem{cause="DiskSlow"}) == 1
        for: 30s
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statordiskslow
          summary: The disk of pod {{ $labels.namespace }}/{{ $labels.pod }} is much slower than its peers'.
          description: Other pods lead its partitions. Check the volume's IOPS and throughput limits, or replace it.
      - alert: StatorDiskFull
        expr: max by (namespace, pod) (stator_problem{cause="DiskFull"}) == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          runbook_url: docs/production/playbook.md#statordiskfull
          summary: The disk of pod {{ $labels.namespace }}/{{ $labels.pod }} is full.
          description: Writes that add data are refused. Make the volumes larger, or delete items or a table.
      - alert: StatorFileDamaged
        expr: max by (namespace, pod, ended_pod) (stator_problem{cause="FileDamaged"}) == 1
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statorfiledamaged
          summary: A file of pod {{ $labels.namespace }}/{{ or $labels.ended_pod $labels.pod }} is damaged.
          description: The pool rebuilds the replica or replaces the volume when that is safe. `kubectl stator status` names the file.
      - alert: StatorLinkCut
        expr: max by (namespace, pod) (stator_problem{cause="LinkCut"}) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statorlinkcut
          summary: Pod {{ $labels.namespace }}/{{ $labels.pod }} is in a partial network partition.
          description: It does not reach some pods that others reach. `kubectl stator status` names both ends.
      - alert: StatorMessageTooLarge
        expr: max by (namespace, pod) (stator_problem{cause="MessageTooLarge"}) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statormessagetoolarge
          summary: Pod {{ $labels.namespace }}/{{ $labels.pod }} cannot send a large item to another pod.
          description: "`kubectl stator status` names the other pod and the partition."
      - alert: StatorObjectStoreFailing
        expr: max by (namespace, pod) (stator_problem{cause="ObjectStoreFailing"}) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          runbook_url: docs/production/playbook.md#statorobjectstorefailing
          summary: The object store fails pod {{ $labels.namespace }}/{{ $labels.pod }}.
          description: Items are served, but what is written now may not be restorable. `kubectl stator status` says whether the store refuses or is silent.
      - alert: StatorSupervisorResigned
        expr: max by (namespace, pod) (stator_problem{cause="SupervisorResigned"}) == 1
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statorsupervisorresigned
          summary: The supervisor pod {{ $labels.namespace }}/{{ $labels.pod }} has resigned.
          description: It could not do its work, and has left the lead to another. `kubectl stator status` says why.
      - alert: StatorVolumeRewound
        expr: max by (namespace, pod) (stator_problem{cause="VolumeRewound", ended_pod=""}) == 1
        labels:
          severity: critical
        annotations:
          runbook_url: docs/production/playbook.md#statorvolumerewound
          summary: The volume of pod {{ $labels.namespace }}/{{ $labels.pod }} was put back from an old copy.
          description: The pod serves nothing. `kubectl stator recover` says whether to replace its volume or to recover.
      - alert: StatorVolumeSealed
        expr: max by (namespace, pod) (stator_problem{cause="VolumeSealed", ended_pod=""}) == 1
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statorvolumesealed
          summary: The volume of pod {{ $labels.namespace }}/{{ $labels.pod }} is sealed by a recovery.
          description: It is kept until the recovery is accepted or cancelled. The pool's condition Recovering names the next command.
      - alert: StatorVolumeSuperseded
        expr: max by (namespace, pod) (stator_problem{cause="VolumeSuperseded"}) == 1
        labels:
          severity: critical
        annotations:
          runbook_url: docs/production/playbook.md#statorvolumesuperseded
          summary: The volume of pod {{ $labels.namespace }}/{{ $labels.pod }} is from before the pool's birth.
          description: The pod is refused, and keeps its data. If you do not need that, run `kubectl stator replace POD`.
      - alert: StatorReplicasLacking
        expr: >-
          max by (namespace, name)
          (stator_operator_condition{kind="StoragePool", type="FullyReplicated"} == 0)
        for: 15m
        labels:
          severity: critical
        annotations:
          runbook_url: docs/production/playbook.md#statorreplicaslacking
          summary: Partitions of pool {{ $labels.namespace }}/{{ $labels.name }} lack a replica.
          description: The next loss may stop their writes. Replicas are usually rebuilt in minutes.
      - alert: StatorRepairSlow
        expr: max by (namespace, stator_dev_pool) (stator_under_replicated_seconds) > 1800
        labels:
          severity: critical
        annotations:
          runbook_url: docs/production/playbook.md#statorrepairslow
          summary: Data in namespace {{ $labels.namespace }} has lacked a copy for over half an hour.
          description: The next loss may stop its writes. `kubectl stator status` shows each move's rate and time left, or what the repair waits for.
      - alert: StatorSupervisorSilent
        expr: >-
          max by (namespace, name)
          (stator_operator_condition{kind="StoragePool", type="FullyReplicated"} == -1)
          unless on (namespace, name) stator_operator_condition{kind="StoragePool", type="Suspended"} == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statorsupervisorsilent
          summary: The state of the partitions of pool {{ $labels.namespace }}/{{ $labels.name }} is unknown.
          description: >-
            No supervisor answers the operator. Items are served; tables are not changed,
            replicas are not moved or rebuilt, pods are not restarted for a new template.
      - alert: StatorNoStandby
        expr: >-
          max by (namespace, name)
          (stator_operator_condition{kind="StoragePool", type="StandbyReady"} == 0)
          unless max by (namespace, name)
          (stator_operator_condition{kind="StoragePool", type="FullyReplicated"} == -1)
        for: 15m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statornostandby
          summary: Pool {{ $labels.namespace }}/{{ $labels.name }} has no second supervisor.
          description: If the leader's machine is lost, tables and users cannot be changed for minutes.
      - alert: StatorPoolUnmanaged
        expr: >-
          max by (namespace, name)
          (stator_operator_condition{kind="StoragePool", type="Managed"} == 0)
        for: 10m
        labels:
          severity: critical
        annotations:
          runbook_url: docs/production/playbook.md#statorpoolunmanaged
          summary: Pool {{ $labels.namespace }}/{{ $labels.name }} is not managed until it is upgraded.
          description: >-
            Items are served. No user, key or policy object is applied or revoked, no scheduled backup
            or export is made, no pod or volume is repaired or scaled, and no table, trigger, cache or
            Region is changed. Its condition Upgrading says what the upgrade waits for.
      - alert: StatorUpgradeStopped
        expr: >-
          max by (namespace, name, reason)
          (stator_operator_condition_reason{kind="StoragePool", type="Upgrading", reason=~"RollStalled|UpgradePaused"})
        for: 30m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statorupgradestopped
          summary: The upgrade of pool {{ $labels.namespace }}/{{ $labels.name }} has stopped ({{ $labels.reason }}).
          description: Its condition Upgrading names the pod that is unhealthy or fenced.
      - alert: StatorUpgradeSlow
        expr: >-
          max by (namespace, name)
          (stator_operator_condition_reason{kind="StoragePool", type="Upgrading", reason="UpgradeRolls"})
        for: 6h
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statorupgradeslow
          summary: Pool {{ $labels.namespace }}/{{ $labels.name }} has been upgrading for six hours.
          description: Other pools wait for their turn. Its conditions Upgrading and Progressing say what is left.
      # ScheduledExports and Triggers have alerts of their own.
      - alert: StatorNotAccepted
        expr: >-
          max by (kind, namespace, name)
          (stator_operator_condition{kind!~"ScheduledExport|Trigger", type="Accepted"} == 0)
        for: 5m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statornotaccepted
          summary: "{{ $labels.kind }} {{ $labels.namespace }}/{{ $labels.name }} has a spec that cannot be carried out."
          description: Its condition Accepted says what to change.
      # A certificate is renewed when a third of its lifetime is left, which may be under a week.
      - alert: StatorCertificateEnds
        expr: >-
          min by (namespace, name)
          (stator_operator_certificate_end_timestamp_seconds) - time() < 7 * 86400
          unless on (namespace, name)
          stator_operator_certificate_end_timestamp_seconds - time() > stator_operator_certificate_lifetime_seconds / 4
        for: 1h
        labels:
          severity: critical
        annotations:
          runbook_url: docs/production/playbook.md#statorcertificateends
          summary: The certificate of pool {{ $labels.namespace }}/{{ $labels.name }} expires within a week.
          description: It should have been renewed. When it expires, pods refuse each other's new connections.
      - alert: StatorRequestsFail
        expr: >-
          sum by (namespace, stator_dev_pool)
          (rate(stator_gateway_requests_total{error=~"InternalServerError|ServiceUnavailable"}[5m]))
          / sum by (namespace, stator_dev_pool) (rate(stator_gateway_requests_total[5m])) > 0.01
        for: 5m
        labels:
          severity: critical
        annotations:
          runbook_url: docs/production/playbook.md#statorrequestsfail
          summary: More than one request in a hundred fails in pool {{ $labels.namespace }}/{{ $labels.stator_dev_pool }}.
          description: Clients are answered 500 or 503. Usually a partition has no leader, or a disk is full.
      - alert: StatorRequestsDenied
        expr: >-
          sum by (namespace, stator_dev_pool)
          (rate(stator_gateway_requests_total{error=~"AccessDenied.*|UnrecognizedClient.*|InvalidSignature.*|ExpiredToken.*"}[5m]))
          / sum by (namespace, stator_dev_pool) (rate(stator_gateway_requests_total[5m])) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statorrequestsdenied
          summary: More than one request in ten is denied in pool {{ $labels.namespace }}/{{ $labels.stator_dev_pool }}.
          description: A key or session has ended, a policy has changed, or a client's clock is wrong.
      - alert: StatorAccountStale
        expr: >-
          max by (namespace, stator_dev_pool)
          (stator_account_age_seconds and stator_account_signers > 0) > 120
        for: 3m
        labels:
          severity: critical
        annotations:
          runbook_url: docs/production/playbook.md#statoraccountstale
          summary: Gateways in namespace {{ $labels.namespace }} do not hear of changes to keys and policies.
          description: A disabled key still works there. After an hour they serve only administrators.
      # The hour keeps the alert firing while the operator restarts.
      - alert: StatorVolumeNearlyFull
        expr: >-
          kubelet_volume_stats_available_bytes / kubelet_volume_stats_capacity_bytes < 0.15
          and on (namespace, persistentvolumeclaim) last_over_time(stator_operator_volume_claim[1h])
        for: 10m
        labels:
          severity: critical
        annotations:
          runbook_url: docs/production/playbook.md#statorvolumenearlyfull
          summary: Volume {{ $labels.namespace }}/{{ $labels.persistentvolumeclaim }} is nearly full.
          description: >-
            A full volume takes no writes. Make spec.volume.size of its pool larger, or give the pool
            more pods.
      - alert: StatorTeamAtQuota
        expr: >-
          max by (namespace, name)
          (stator_operator_condition{kind="StoragePool", type="WithinStorageQuota"} == 0)
        for: 10m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statorteamatquota
          summary: A team of pool {{ $labels.namespace }}/{{ $labels.name }} has used up its storage quota.
          description: It can read and delete, but add nothing. The condition WithinStorageQuota names it.
      - alert: StatorArchiveFails
        expr: >-
          max by (namespace, name)
          (stator_operator_condition{kind="StoragePool", type="Archiving"} == 0)
        for: 10m
        labels:
          severity: critical
        annotations:
          runbook_url: docs/production/playbook.md#statorarchivefails
          summary: Changes of pool {{ $labels.namespace }}/{{ $labels.name }} do not reach its object store.
          description: Items are served, but what is written now cannot be restored. The condition Archiving says why.
      - alert: StatorKeyAway
        expr: >-
          max by (namespace, name)
          (stator_operator_condition{kind="StoragePool", type="KeysAvailable"} == 0)
        for: 5m
        labels:
          severity: critical
        annotations:
          runbook_url: docs/production/playbook.md#statorkeyaway
          summary: An encryption key of pool {{ $labels.namespace }}/{{ $labels.name }} cannot be used.
          description: Its tables are inaccessible, and nothing is lost. The condition KeysAvailable says which key, and why.
      - alert: StatorBackupFails
        expr: >-
          max by (namespace, name)
          (stator_operator_condition{kind="ScheduledBackup", type="Succeeded"} == 0)
        for: 5m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statorbackupfails
          summary: The last backup of schedule {{ $labels.namespace }}/{{ $labels.name }} has failed or is overdue.
          description: Its condition Succeeded says why. Older backups are kept.
      - alert: StatorExportFails
        expr: >-
          max by (namespace, name, type)
          (stator_operator_condition{kind="ScheduledExport", type=~"Accepted|Succeeded"} == 0)
        for: 5m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statorexportfails
          summary: The exports of schedule {{ $labels.namespace }}/{{ $labels.name }} fail, are overdue or cannot begin.
          description: Its condition {{ $labels.type }} says why. They catch up as far as recovery reaches back.
      - alert: StatorRehearsalFails
        expr: >-
          max by (namespace, name)
          (stator_operator_condition{kind="Rehearsal", type="Succeeded"} == 0)
        for: 5m
        labels:
          severity: critical
        annotations:
          runbook_url: docs/production/playbook.md#statorrehearsalfails
          summary: Rehearsal {{ $labels.namespace }}/{{ $labels.name }} has failed or is overdue.
          description: A real restore may fail too. Its condition Succeeded says why.
      - alert: StatorRegionUnreachable
        expr: min by (namespace, stator_dev_pool, region) (stator_replication_link_up) == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          runbook_url: docs/production/playbook.md#statorregionunreachable
          summary: Pool {{ $labels.namespace }}/{{ $labels.stator_dev_pool }} has no link to Region {{ $labels.region }}.
          description: Items are served here, and changes are kept for that Region.
      - alert: StatorReplicationLags
        expr: max by (namespace, stator_dev_pool, table, receiving_region) (stator_replication_lag_seconds) > 60
        for: 5m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statorreplicationlags
          summary: Region {{ $labels.receiving_region }} is over a minute behind table {{ $labels.namespace }}/{{ $labels.table }}.
          description: Its clients read old items, and what it lacks would be lost with this Region.
      - alert: StatorReplicationBacklog
        expr: sum by (namespace, stator_dev_pool, table, receiving_region) (stator_replication_pending) > 100000
        for: 15m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statorreplicationbacklog
          summary: Over 100,000 changes of table {{ $labels.namespace }}/{{ $labels.table }} wait for Region {{ $labels.receiving_region }}.
          description: They take room on the volumes until it has them.
      # A fill is no fault, however long it takes.
      - alert: StatorTableLacksItems
        expr: max by (namespace, stator_dev_pool, table, reason) (stator_replication_lacks_items{reason!="Filling"}) == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statortablelacksitems
          summary: Table {{ $labels.namespace }}/{{ $labels.table }} lacks items of another Region ({{ $labels.reason }}).
          description: Clients do not find them, and its backups wait or are incomplete.
      - alert: StatorRegionClocksDiffer
        expr: max by (namespace, stator_dev_pool, region) (abs(stator_replication_clock_skew_seconds)) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statorregionclocksdiffer
          summary: The clock of Region {{ $labels.region }} differs from that of namespace {{ $labels.namespace }}.
          description: Of two concurrent writes, the earlier may win.
      # Lag and clock skew have alerts of their own, and a pause that lasts becomes lag.
      - alert: StatorGlobalTableFails
        expr: >-
          max by (namespace, name)
          (stator_operator_condition{kind="GlobalTable", type="Replicating"} == 0)
          unless on (namespace, name)
          stator_operator_condition_reason{kind="GlobalTable", type="Replicating", reason=~"Alone|Paused|PausedThere|Lagging|ClockSkew"}
        for: 30m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statorglobaltablefails
          summary: GlobalTable {{ $labels.namespace }}/{{ $labels.name }} does not replicate to all its Regions.
          description: Its condition Replicating says which Region, and what to change.
      - alert: StatorStrongTableHasNoLeader
        expr: max by (namespace, stator_dev_pool, table) (stator_journal_has_leader) == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          runbook_url: docs/production/playbook.md#statorstrongtablehasnoleader
          summary: Strong table {{ $labels.namespace }}/{{ $labels.table }} has no leader that this Region reaches.
          description: Writes and strongly consistent reads fail here until it reaches a second Region.
      - alert: StatorStrongTableLogGrows
        expr: max by (namespace, stator_dev_pool, table) (stator_journal_kept_entries) > 100000
        for: 15m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statorstrongtableloggrows
          summary: Strong table {{ $labels.namespace }}/{{ $labels.table }} keeps over 100,000 log entries that a Region lacks.
          description: They take room on the volumes until all three Regions have them.
      - alert: StatorTriggerLags
        expr: max by (namespace, function, trigger) (stator_trigger_lag_seconds) > 600
        for: 10m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statortriggerlags
          summary: A trigger of function {{ $labels.function }} in namespace {{ $labels.namespace }} is over ten minutes behind.
          description: Writes go on. What it has not delivered after 24 hours is missed.
      - alert: StatorTriggerFails
        expr: sum by (namespace, function, trigger) (rate(stator_trigger_errors_total[5m])) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statortriggerfails
          summary: Calls of function {{ $labels.function }} in namespace {{ $labels.namespace }} keep failing.
          description: The trigger's last error says why.
      - alert: StatorTriggerHasDeadLetters
        expr: sum by (namespace, function, trigger) (increase(stator_trigger_dead_letters_total[1h])) > 0
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statortriggerhasdeadletters
          summary: A trigger of function {{ $labels.function }} in namespace {{ $labels.namespace }} has given records up.
          description: They are kept for 14 days, and can be sent again.
      - alert: StatorTriggerLosesRecords
        expr: >-
          sum by (namespace, function, trigger)
          (increase(stator_trigger_missed_records_total[1h]) + increase(stator_trigger_dropped_records_total[1h])) > 0
        labels:
          severity: critical
        annotations:
          runbook_url: docs/production/playbook.md#statortriggerlosesrecords
          summary: Function {{ $labels.function }} in namespace {{ $labels.namespace }} will never get some changes.
          description: They have left the stream undelivered, or the table of dead letters was full.
      - alert: StatorKinesisSkipsRecords
        expr: sum by (namespace, function, trigger) (increase(stator_trigger_skipped_records_total[1h])) > 0
        labels:
          severity: critical
        annotations:
          runbook_url: docs/production/playbook.md#statorkinesisskipsrecords
          summary: Kinesis stream {{ $labels.function }} will never get some changes of namespace {{ $labels.namespace }}.
          description: Their records had over 1 MiB.
      - alert: StatorTriggerNotAccepted
        expr: >-
          max by (namespace, name)
          (stator_operator_condition{kind="Trigger", type="Accepted"} == 0)
        for: 15m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statortriggernotaccepted
          summary: Trigger {{ $labels.namespace }}/{{ $labels.name }} does not work as its spec says.
          description: Its condition Accepted says what to change.
      - alert: StatorTableNearItsUnits
        expr: >-
          sum by (namespace, stator_dev_pool, table, index, direction)
          (rate(stator_table_consumed_units_total[5m]))
          / max by (namespace, stator_dev_pool, table, index, direction) (stator_table_allowed_units) > 0.9
        for: 15m
        labels:
          severity: info
        annotations:
          runbook_url: docs/production/playbook.md#statortablenearitsunits
          summary: Table {{ $labels.namespace }}/{{ $labels.table }}{{ with $labels.index }}, index {{ . }},{{ end }} uses {{ $value | humanizePercentage }} of its {{ $labels.direction }} units.
          description: Where capacity is enforced, it is throttled once its saved units are spent.
      - alert: StatorTableThrottled
        expr: >-
          sum by (namespace, stator_dev_pool, table, index, direction, limit)
          (rate(stator_table_throttle_events_total{enforced="true"}[5m])) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statortablethrottled
          summary: Table {{ $labels.namespace }}/{{ $labels.table }}{{ with $labels.index }}, index {{ . }},{{ end }} has {{ $labels.direction }}s throttled by {{ $labels.limit }}.
          description: SDKs repeat these requests a few times, and then applications see the error.
      - alert: StatorTableWouldBeThrottled
        expr: >-
          sum by (namespace, stator_dev_pool, table, index, direction, limit)
          (rate(stator_table_throttle_events_total{enforced="false"}[5m])) > 0
        for: 30m
        labels:
          severity: info
        annotations:
          runbook_url: docs/production/playbook.md#statortablewouldbethrottled
          summary: Table {{ $labels.namespace }}/{{ $labels.table }}{{ with $labels.index }}, index {{ . }},{{ end }} would have {{ $labels.direction }}s throttled by {{ $labels.limit }}.
          description: All are served, because its pool does not enforce capacity.
      - alert: StatorKeyIsHot
        expr: >-
          max by (namespace, stator_dev_pool, table, index)
          (stator_table_hottest_key_share{kind="throttled"}) > 0.5
          and on (namespace, stator_dev_pool, table, index)
          rate(stator_table_throttle_events_total{limit="KeyRangeThroughput"}[5m]) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statorkeyishot
          summary: One key of table {{ $labels.namespace }}/{{ $labels.table }}{{ with $labels.index }}, index {{ . }},{{ end }} has {{ $value | humanizePercentage }} of its throttling.
          description: More units will not help. `kubectl stator hot` names the key.
      - alert: StatorTableRequestsFail
        expr: >-
          sum by (namespace, stator_dev_pool, table)
          (rate(stator_table_requests_total{error=~"InternalServerError|ServiceUnavailable"}[5m]))
          / sum by (namespace, stator_dev_pool, table) (rate(stator_table_requests_total[5m])) > 0.05
        for: 10m
        labels:
          severity: critical
        annotations:
          runbook_url: docs/production/playbook.md#statortablerequestsfail
          summary: "{{ $value | humanizePercentage }} of the requests for table {{ $labels.namespace }}/{{ $labels.table }} fail."
          description: Clients are answered 500 or 503. Usually one of its partitions has no leader.
      - alert: StatorTableSlow
        expr: >-
          histogram_quantile(0.99, sum by (namespace, stator_dev_pool, table, operation, le)
          (rate(stator_table_request_seconds_bucket{operation=~"(Get|Put|Update|Delete)Item"}[5m]))) > 0.25
        for: 15m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statortableslow
          summary: One {{ $labels.operation }} in a hundred on table {{ $labels.namespace }}/{{ $labels.table }} takes over 250 ms.
          description: Usually a disk is slow, or a pod lacks CPU time.
      - alert: StatorGatewaysOverloaded
        expr: |-
          sum by (namespace, stator_dev_pool) (rate(stator_gateway_shed_requests_total[5m])) > 0
          or max by (namespace, stator_dev_pool) (stator_gateway_waiting_requests) > 100
        for: 10m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statorgatewaysoverloaded
          summary: Gateways in namespace {{ $labels.namespace }} keep requests waiting.
          description: A table gets more requests than they can take. Its clients wait for seconds, or get ThrottlingException.
      - alert: StatorScalingAtMaximum
        expr: max by (namespace, stator_dev_pool, table, index, direction) (stator_table_scaling_at_maximum) == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statorscalingatmaximum
          summary: Table {{ $labels.namespace }}/{{ $labels.table }}{{ with $labels.index }}, index {{ . }},{{ end }} needs more {{ $labels.direction }} units than auto scaling may give.
          description: Raise the maximum, or find what has made the traffic grow.
      - alert: StatorScalingFails
        expr: >-
          sum by (namespace, stator_dev_pool, table, index, direction)
          (increase(stator_table_scaling_activities_total{status="Failed"}[30m])) > 0
          unless sum by (namespace, stator_dev_pool, table, index, direction)
          (increase(stator_table_scaling_activities_total{status="Successful"}[30m])) > 0
          or max by (namespace, stator_dev_pool, table, index, direction) (stator_table_scaling_failing) == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statorscalingfails
          summary: Auto scaling cannot change the {{ $labels.direction }} units of table {{ $labels.namespace }}/{{ $labels.table }}{{ with $labels.index }}, index {{ . }}{{ end }}.
          description: Its scaling activities say why.
      - alert: StatorTableCostDoubled
        expr: >-
          max by (namespace, stator_dev_pool, table) (stator_table_cost_dollars_per_month{mode="on_demand"}) > 100
          > 2 * max by (namespace, stator_dev_pool, table)
          (stator_table_cost_dollars_per_month{mode="on_demand"} offset 1w)
        for: 1h
        labels:
          severity: info
        annotations:
          runbook_url: docs/production/playbook.md#statortablecostdoubled
          summary: On AWS, table {{ $labels.namespace }}/{{ $labels.table }} would cost ${{ $value | humanize }} a month, over twice as much as a week ago.
          description: Its traffic or its size has grown that much.
      # The alarms of auto scaling are in ALARM whenever a table is idle.
      - alert: StatorAlarmFires
        expr: >-
          max by (namespace, stator_dev_pool, alarm)
          (stator_alarm_state{state="ALARM", alarm!~"TargetTracking-.*"}) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statoralarmfires
          summary: CloudWatch alarm {{ $labels.alarm }} in namespace {{ $labels.namespace }} is in ALARM.
          description: Its reason and its description say more.
      - alert: StatorDaxListsNearlyFull
        expr: max by (namespace, stator_dev_pool, limit) (stator_dax_attribute_lists_fullness) >= 0.8
        for: 10m
        labels:
          severity: warning
        annotations:
          runbook_url: docs/production/playbook.md#statordaxlistsnearlyfull
          summary: DAX's lists of attribute names take {{ $value | humanizePercentage }} of their {{ $labels.limit }}'s limit in namespace {{ $labels.namespace }}.
          description: At the limit, writes with new attribute names are refused. The supervisor's log names the user or role.
      - alert: StatorMetricsTruncated
        expr: max by (namespace, stator_dev_pool, family) (stator_metrics_truncated) == 1
        for: 15m
        labels:
          severity: info
        annotations:
          runbook_url: docs/production/playbook.md#statormetricstruncated
          summary: Pods in namespace {{ $labels.namespace }} leave out series of {{ $labels.family }}.
          description: Dashboards and alerts miss the tables that are left out.
