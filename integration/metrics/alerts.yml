# Alerts for locks. docs/troubleshooting.md explains what to do.
#
# A process exports a counter only after its first lock. The first value that Prometheus reads can then already be 1,
# and Prometheus does not count a first value as an increase. So the alerts also look for new counters. A failed
# scrape would make an old counter look new, so the alerts then use the counter's last value in the five minutes before.
#
# A process reports a node as failing until it has used the node again, so the report of an idle process can be hours old.
# The alerts therefore believe only a process that has used locks recently. The labels job and instance identify a process.
# Successful renewals cannot show that a node grants locks again, so they never keep the critical alert firing.
groups:
  - name: redlatch
    rules:
      - alert: LockConfigurationConflict
        expr: |
          increase(redlatch_configuration_conflicts_total[15m]) > 0
          or (redlatch_configuration_conflicts_total > 0 unless redlatch_configuration_conflicts_total == (
            redlatch_configuration_conflicts_total offset 15m
            or last_over_time(redlatch_configuration_conflicts_total[5m] offset 15m) unless on (job, instance) up offset 15m == 1
          ))
        labels: {severity: critical}
        annotations:
          summary: Clients use {{ $labels.redlatch_configuration }} and a conflicting configuration. Two clients can hold the same lock.

      # This alert fires in each of these cases:
      #   - A node that every quorum needs fails for a process whose calls wait, or have failed in the last five minutes.
      #     Such a node belongs to a list of one or two nodes, which can also be the old list of NewJoint.
      #   - At least two nodes fail for processes that have used locks in the last five minutes.
      #   - In the last two minutes, clients failed to acquire locks, and no client acquired a lock.
      # If the new list of NewJoint has only one or two nodes, only the last case notices the failure of one of them.
      - alert: LocksUnavailable
        expr: |
          max by (redlatch_configuration) (
            (
              redlatch_node_failing{redlatch_configuration=~"(joint[(])?majority[(]#0[)].*", redlatch_node="0"} > 0
              or redlatch_node_failing{redlatch_configuration=~"(joint[(])?majority[(]#0,#1[)].*", redlatch_node=~"0|1"} > 0
            )
            and on (job, instance, redlatch_configuration) (
              increase(redlatch_acquire_duration_seconds_count{error_type!~"|taken"}[5m]) > 0
              or increase(redlatch_extend_duration_seconds_count{error_type!=""}[5m]) > 0
              or redlatch_waiting > 0
              or (redlatch_node_failures_total unless redlatch_node_failures_total == (
                redlatch_node_failures_total offset 5m
                or last_over_time(redlatch_node_failures_total[5m] offset 5m) unless on (job, instance) up offset 5m == 1
              ))
            )
          )
          or count by (redlatch_configuration) (
            max by (redlatch_configuration, redlatch_node) (
              redlatch_node_failing > 0
              and on (job, instance, redlatch_configuration) (
                increase(redlatch_acquire_duration_seconds_count[5m]) > 0
                or increase(redlatch_extend_duration_seconds_count{error_type!=""}[5m]) > 0
                or redlatch_waiting > 0
                or (redlatch_node_failures_total unless redlatch_node_failures_total == (
                  redlatch_node_failures_total offset 5m
                  or last_over_time(redlatch_node_failures_total[5m] offset 5m) unless on (job, instance) up offset 5m == 1
                ))
              )
            )
          ) > 1
          or (
            sum by (redlatch_configuration) (
              increase(redlatch_acquire_duration_seconds_count{error_type=~"no_answer|no_quorum|quarantined|timeout"}[2m])
            ) > 0
            unless sum by (redlatch_configuration) (
              increase(redlatch_acquire_duration_seconds_count{redlatch_outcome!="failed"}[2m])
            ) > 0
          )
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.redlatch_configuration }} has no quorum, or loses it with the next failure."

      - alert: LockLost
        expr: |
          increase(redlatch_lost_total[15m]) > 0
          or (redlatch_lost_total > 0 unless redlatch_lost_total == (
            redlatch_lost_total offset 15m
            or last_over_time(redlatch_lost_total[5m] offset 15m) unless on (job, instance) up offset 15m == 1
          ))
        labels: {severity: warning}
        annotations:
          summary: A lock was lost while a function used it. Another client may have held the lock at the same time.

      - alert: LockServerDown
        expr: |
          sum by (redlatch_configuration, redlatch_node) (
            redlatch_node_failing > 0
            and on (job, instance, redlatch_configuration) (
              increase(redlatch_acquire_duration_seconds_count[15m]) > 0
              or increase(redlatch_extend_duration_seconds_count{error_type!=""}[15m]) > 0
              or increase(redlatch_extend_duration_seconds_count{redlatch_configuration!="majority(#0)"}[15m]) > 0
              or redlatch_waiting > 0
              or (redlatch_node_failures_total unless redlatch_node_failures_total == (
                redlatch_node_failures_total offset 15m
                or last_over_time(redlatch_node_failures_total[5m] offset 15m) unless on (job, instance) up offset 15m == 1
              ))
            )
          )
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Node #{{ $labels.redlatch_node }} of {{ $labels.redlatch_configuration }} fails for {{ $value }} clients."

      # Replace "report" with the names of your locks. The metrics contain names of locks only with the option
      # WithLockName. Make sure that this option gives each lock a different name.
      - alert: LockContended
        expr: |
          sum by (redlatch_lock_name) (avg_over_time(redlatch_held{redlatch_lock_name=~"report"}[15m])) > 0.9
          and sum by (redlatch_lock_name) (avg_over_time(redlatch_waiting{redlatch_lock_name=~"report"}[15m])) > 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The lock {{ $labels.redlatch_lock_name }} is held nearly all the time, and several clients wait for it.
