# Tests of the alerts, for `promtool test rules`. Each series has one sample a minute, and faults begin after ten minutes.
rule_files: [../alerts.yml]
tests:
  - name: an idle service has failed once
    interval: 1m
    input_series:
      - series: 'redlatch_node_failing{instance="a", redlatch_configuration="majority(#0)", redlatch_node="0"}'
        values: _x10 1x110
      - series: 'redlatch_node_failures_total{instance="a", redlatch_configuration="majority(#0)", redlatch_node="0"}'
        values: _x10 1x110
      - series: 'redlatch_acquire_duration_seconds_count{instance="a", redlatch_configuration="majority(#0)", redlatch_outcome="failed", error_type="no_quorum"}'
        values: _x10 1x110
    promql_expr_test:
      - expr: &firing group by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples: [{labels: '{alertname="LocksUnavailable"}', value: 1}, {labels: '{alertname="LockServerDown"}', value: 1}]
      - expr: *firing
        eval_time: 16m
        exp_samples: [{labels: '{alertname="LockServerDown"}', value: 1}]
      - expr: *firing
        eval_time: 30m
        exp_samples: []

  - name: another process works beside the idle one
    interval: 1m
    input_series:
      - series: 'redlatch_node_failing{instance="a", redlatch_configuration="majority(#0)", redlatch_node="0"}'
        values: _x10 1x110
      - series: 'redlatch_node_failures_total{instance="a", redlatch_configuration="majority(#0)", redlatch_node="0"}'
        values: _x10 1x110
      - series: 'redlatch_acquire_duration_seconds_count{instance="b", redlatch_configuration="majority(#0)", redlatch_outcome="acquired"}'
        values: 0+10x120
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: []

  - name: the server has recovered
    interval: 1m
    input_series:
      - series: 'redlatch_node_failing{instance="a", redlatch_configuration="majority(#0)", redlatch_node="0"}'
        values: _x10 1x2 0x107
      - series: 'redlatch_node_failures_total{instance="a", redlatch_configuration="majority(#0)", redlatch_node="0"}'
        values: _x10 1x110
      - series: 'redlatch_acquire_duration_seconds_count{instance="a", redlatch_configuration="majority(#0)", redlatch_outcome="acquired"}'
        values: 0+10x120
    promql_expr_test:
      - expr: *firing
        eval_time: 12m
        exp_samples: [{labels: '{alertname="LocksUnavailable"}', value: 1}, {labels: '{alertname="LockServerDown"}', value: 1}]
      - expr: *firing
        eval_time: 13m
        exp_samples: []

  - name: only one process cannot reach the server
    interval: 1m
    input_series:
      - series: 'redlatch_node_failing{instance="a", redlatch_configuration="majority(#0)", redlatch_node="0"}'
        values: _x10 1x110
      - series: 'redlatch_node_failures_total{instance="a", redlatch_configuration="majority(#0)", redlatch_node="0"}'
        values: _x10 1x110
      - series: 'redlatch_acquire_duration_seconds_count{instance="a", redlatch_configuration="majority(#0)", redlatch_outcome="failed", error_type="no_quorum"}'
        values: _x10 1+10x110
      - series: 'redlatch_acquire_duration_seconds_count{instance="b", redlatch_configuration="majority(#0)", redlatch_outcome="acquired"}'
        values: 0+10x120
    promql_expr_test:
      - expr: *firing
        eval_time: 100m
        exp_samples: [{labels: '{alertname="LocksUnavailable"}', value: 1}, {labels: '{alertname="LockServerDown"}', value: 1}]

  - name: a candidate waits through the outage
    interval: 1m
    input_series:
      - series: 'redlatch_node_failing{instance="a", redlatch_configuration="majority(#0)", redlatch_node="0"}'
        values: _x10 1x110
      - series: 'redlatch_node_failures_total{instance="a", redlatch_configuration="majority(#0)", redlatch_node="0"}'
        values: _x10 1x110
      - series: 'redlatch_waiting{instance="a", redlatch_configuration="majority(#0)"}'
        values: 1x120
    promql_expr_test:
      - expr: *firing
        eval_time: 100m
        exp_samples: [{labels: '{alertname="LocksUnavailable"}', value: 1}, {labels: '{alertname="LockServerDown"}', value: 1}]

  - name: extensions keep failing
    interval: 1m
    input_series:
      - series: 'redlatch_node_failing{instance="a", redlatch_configuration="majority(#0)", redlatch_node="0"}'
        values: _x10 1x110
      - series: 'redlatch_node_failures_total{instance="a", redlatch_configuration="majority(#0)", redlatch_node="0"}'
        values: _x10 1x110
      - series: 'redlatch_extend_duration_seconds_count{instance="a", redlatch_configuration="majority(#0)", error_type="no_quorum"}'
        values: _x10 1+10x110
    promql_expr_test:
      - expr: *firing
        eval_time: 100m
        exp_samples: [{labels: '{alertname="LocksUnavailable"}', value: 1}, {labels: '{alertname="LockServerDown"}', value: 1}]

  - name: a leader works after a refused acquire
    interval: 1m
    input_series:
      - series: 'redlatch_node_failing{instance="a", redlatch_configuration="majority(#0)", redlatch_node="0"}'
        values: _x10 1x110
      - series: 'redlatch_node_failures_total{instance="a", redlatch_configuration="majority(#0)", redlatch_node="0"}'
        values: _x10 1x110
      - series: 'redlatch_extend_duration_seconds_count{instance="a", redlatch_configuration="majority(#0)"}'
        values: 0+20x120
    promql_expr_test:
      - expr: *firing
        eval_time: 100m
        exp_samples: []

  - name: the renewals of a leader on three servers keep only the warning
    interval: 1m
    input_series:
      - series: 'redlatch_node_failing{instance="a", redlatch_configuration="majority(#0,#1,#2)", redlatch_node="0"}'
        values: _x10 1x110
      - series: 'redlatch_node_failing{instance="a", redlatch_configuration="majority(#0,#1,#2)", redlatch_node="1"}'
        values: _x10 1x110
      - series: 'redlatch_node_failing{instance="a", redlatch_configuration="majority(#0,#1,#2)", redlatch_node="2"}'
        values: _x10 1x110
      - series: 'redlatch_node_failures_total{instance="a", redlatch_configuration="majority(#0,#1,#2)", redlatch_node="0"}'
        values: _x10 1x110
      - series: 'redlatch_node_failures_total{instance="a", redlatch_configuration="majority(#0,#1,#2)", redlatch_node="1"}'
        values: _x10 1x110
      - series: 'redlatch_node_failures_total{instance="a", redlatch_configuration="majority(#0,#1,#2)", redlatch_node="2"}'
        values: _x10 1x110
      - series: 'redlatch_extend_duration_seconds_count{instance="a", redlatch_configuration="majority(#0,#1,#2)"}'
        values: 0+20x120
    promql_expr_test:
      - expr: *firing
        eval_time: 100m
        exp_samples: [{labels: '{alertname="LockServerDown"}', value: 1}]

  - name: one of five servers fails while calls succeed
    interval: 1m
    input_series:
      - series: 'redlatch_node_failing{instance="a", redlatch_configuration="majority(#0,#1,#2,#3,#4)", redlatch_node="0"}'
        values: _x10 1x110
      - series: 'redlatch_node_failures_total{instance="a", redlatch_configuration="majority(#0,#1,#2,#3,#4)", redlatch_node="0"}'
        values: _x10 1x110
      - series: 'redlatch_acquire_duration_seconds_count{instance="a", redlatch_configuration="majority(#0,#1,#2,#3,#4)"}'
        values: 0+20x120
    promql_expr_test:
      - expr: *firing
        eval_time: 100m
        exp_samples: [{labels: '{alertname="LockServerDown"}', value: 1}]

  - name: two of five servers fail while calls succeed
    interval: 1m
    input_series:
      - series: 'redlatch_node_failing{instance="a", redlatch_configuration="majority(#0,#1,#2,#3,#4)", redlatch_node="0"}'
        values: _x10 1x110
      - series: 'redlatch_node_failures_total{instance="a", redlatch_configuration="majority(#0,#1,#2,#3,#4)", redlatch_node="0"}'
        values: _x10 1x110
      - series: 'redlatch_node_failing{instance="a", redlatch_configuration="majority(#0,#1,#2,#3,#4)", redlatch_node="1"}'
        values: _x10 1x110
      - series: 'redlatch_node_failures_total{instance="a", redlatch_configuration="majority(#0,#1,#2,#3,#4)", redlatch_node="1"}'
        values: _x10 1x110
      - series: 'redlatch_acquire_duration_seconds_count{instance="a", redlatch_configuration="majority(#0,#1,#2,#3,#4)", redlatch_outcome="acquired"}'
        values: 0+10x120
    promql_expr_test:
      - expr: *firing
        eval_time: 100m
        exp_samples: [{labels: '{alertname="LocksUnavailable"}', value: 1}, {labels: '{alertname="LockServerDown"}', value: 1}]

  - name: two of five servers have failed for an idle service
    interval: 1m
    input_series:
      - series: 'redlatch_node_failing{instance="a", redlatch_configuration="majority(#0,#1,#2,#3,#4)", redlatch_node="0"}'
        values: _x10 1x110
      - series: 'redlatch_node_failures_total{instance="a", redlatch_configuration="majority(#0,#1,#2,#3,#4)", redlatch_node="0"}'
        values: _x10 1x110
      - series: 'redlatch_node_failing{instance="a", redlatch_configuration="majority(#0,#1,#2,#3,#4)", redlatch_node="1"}'
        values: _x10 1x110
      - series: 'redlatch_node_failures_total{instance="a", redlatch_configuration="majority(#0,#1,#2,#3,#4)", redlatch_node="1"}'
        values: _x10 1x110
    promql_expr_test:
      - expr: *firing
        eval_time: 12m
        exp_samples: [{labels: '{alertname="LocksUnavailable"}', value: 1}, {labels: '{alertname="LockServerDown"}', value: 1}]
      - expr: *firing
        eval_time: 30m
        exp_samples: []

  - name: all calls fail although no server does
    interval: 1m
    input_series:
      - series: 'redlatch_acquire_duration_seconds_count{instance="a", redlatch_configuration="majority(#0)", redlatch_outcome="failed", error_type="no_quorum"}'
        values: 0+10x120
    promql_expr_test:
      - expr: *firing
        eval_time: 100m
        exp_samples: [{labels: '{alertname="LocksUnavailable"}', value: 1}]

  - name: a lock is lost
    interval: 1m
    input_series:
      - series: 'redlatch_lost_total{instance="a", redlatch_configuration="majority(#0)"}'
        values: 0x9 1x110
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples: []
      - expr: *firing
        eval_time: 12m
        exp_samples: [{labels: '{alertname="LockLost"}', value: 1}]
      - expr: *firing
        eval_time: 30m
        exp_samples: []

  - name: the first lock finds a conflict
    interval: 1m
    input_series:
      - series: 'redlatch_configuration_conflicts_total{instance="a", redlatch_configuration="majority(#0)"}'
        values: _x10 1x110
    promql_expr_test:
      - expr: *firing
        eval_time: 12m
        exp_samples: [{labels: '{alertname="LockConfigurationConflict"}', value: 1}]
      - expr: *firing
        eval_time: 30m
        exp_samples: []

  - name: a candidate waits for one of two servers
    interval: 1m
    input_series:
      - series: 'redlatch_node_failing{instance="a", redlatch_configuration="majority(#0,#1)", redlatch_node="1"}'
        values: _x10 1x110
      - series: 'redlatch_waiting{instance="a", redlatch_configuration="majority(#0,#1)"}'
        values: 1x120
    promql_expr_test:
      - expr: *firing
        eval_time: 100m
        exp_samples: [{labels: '{alertname="LocksUnavailable"}', value: 1}, {labels: '{alertname="LockServerDown"}', value: 1}]

  - name: a candidate waits beside one of three servers
    interval: 1m
    input_series:
      - series: 'redlatch_node_failing{instance="a", redlatch_configuration="majority(#0,#1,#2)", redlatch_node="0"}'
        values: _x10 1x110
      - series: 'redlatch_waiting{instance="a", redlatch_configuration="majority(#0,#1,#2)"}'
        values: 1x120
    promql_expr_test:
      - expr: *firing
        eval_time: 100m
        exp_samples: [{labels: '{alertname="LockServerDown"}', value: 1}]

  - name: the only old server of a joint move fails
    interval: 1m
    input_series:
      - series: 'redlatch_node_failing{instance="a", redlatch_configuration="joint(majority(#0),majority(#1,#2,#3))", redlatch_node="0"}'
        values: _x10 1x110
      - series: 'redlatch_waiting{instance="a", redlatch_configuration="joint(majority(#0),majority(#1,#2,#3))"}'
        values: 1x120
    promql_expr_test:
      - expr: *firing
        eval_time: 100m
        exp_samples: [{labels: '{alertname="LocksUnavailable"}', value: 1}, {labels: '{alertname="LockServerDown"}', value: 1}]

  - name: one of three new servers of a joint move fails
    interval: 1m
    input_series:
      - series: 'redlatch_node_failing{instance="a", redlatch_configuration="joint(majority(#0),majority(#1,#2,#3))", redlatch_node="1"}'
        values: _x10 1x110
      - series: 'redlatch_waiting{instance="a", redlatch_configuration="joint(majority(#0),majority(#1,#2,#3))"}'
        values: 1x120
    promql_expr_test:
      - expr: *firing
        eval_time: 100m
        exp_samples: [{labels: '{alertname="LockServerDown"}', value: 1}]

  - name: one of two old servers of a joint move fails
    interval: 1m
    input_series:
      - series: 'redlatch_node_failing{instance="a", redlatch_configuration="joint(majority(#0,#1),majority(#2,#3,#4))", redlatch_node="1"}'
        values: _x10 1x110
      - series: 'redlatch_waiting{instance="a", redlatch_configuration="joint(majority(#0,#1),majority(#2,#3,#4))"}'
        values: 1x120
    promql_expr_test:
      - expr: *firing
        eval_time: 100m
        exp_samples: [{labels: '{alertname="LocksUnavailable"}', value: 1}, {labels: '{alertname="LockServerDown"}', value: 1}]

  - name: one of three new servers fails beside two old ones
    interval: 1m
    input_series:
      - series: 'redlatch_node_failing{instance="a", redlatch_configuration="joint(majority(#0,#1),majority(#2,#3,#4))", redlatch_node="2"}'
        values: _x10 1x110
      - series: 'redlatch_waiting{instance="a", redlatch_configuration="joint(majority(#0,#1),majority(#2,#3,#4))"}'
        values: 1x120
    promql_expr_test:
      - expr: *firing
        eval_time: 100m
        exp_samples: [{labels: '{alertname="LockServerDown"}', value: 1}]

  - name: scrapes fail long after the faults
    interval: 1m
    input_series:
      - series: 'redlatch_configuration_conflicts_total{instance="a", redlatch_configuration="majority(#0)"}'
        values: &gaps _x10 1x50 stale 1x20 stale _x2 1x88
      - series: 'redlatch_lost_total{instance="a", redlatch_configuration="majority(#0)"}'
        values: *gaps
      - series: 'redlatch_node_failing{instance="a", redlatch_configuration="majority(#0)", redlatch_node="0"}'
        values: *gaps
      - series: 'redlatch_node_failures_total{instance="a", redlatch_configuration="majority(#0)", redlatch_node="0"}'
        values: *gaps
      - series: 'redlatch_node_failing{instance="a", redlatch_configuration="majority(#0,#1,#2)", redlatch_node="0"}'
        values: *gaps
      - series: 'redlatch_node_failing{instance="a", redlatch_configuration="majority(#0,#1,#2)", redlatch_node="1"}'
        values: *gaps
      - series: 'redlatch_node_failures_total{instance="a", redlatch_configuration="majority(#0,#1,#2)", redlatch_node="0"}'
        values: *gaps
    promql_expr_test:
      - expr: count(group by (alertname) (ALERTS{alertstate="firing"}))
        eval_time: 12m
        exp_samples: [{labels: '{}', value: 4}]
      - expr: group by (alertname) (max_over_time(ALERTS[2h]))
        eval_time: 160m
        exp_samples: []

  - name: a process restarts after a loss, and later loses another lock
    interval: 1m
    input_series:
      - series: 'redlatch_lost_total{instance="a", redlatch_configuration="majority(#0)"}'
        values: 1x4 stale _x34 1x30
      - series: 'up{instance="a"}'
        values: 1x4 0 1x64
    promql_expr_test:
      - expr: *firing
        eval_time: 42m
        exp_samples: [{labels: '{alertname="LockLost"}', value: 1}]

  - name: a process is down for a while, and finds a conflict again at its start
    interval: 1m
    input_series:
      - series: 'redlatch_configuration_conflicts_total{instance="a", redlatch_configuration="majority(#0)"}'
        values: 1x19 stale _x19 1x30
      - series: 'up{instance="a"}'
        values: 1x19 0x19 1x30
    promql_expr_test:
      - expr: *firing
        eval_time: 42m
        exp_samples: [{labels: '{alertname="LockConfigurationConflict"}', value: 1}]

  - name: a lock is lost while scrapes fail
    interval: 1m
    input_series:
      - series: 'redlatch_lost_total{instance="a", redlatch_configuration="majority(#0)"}'
        values: 1x40 stale _x30 2x40
    promql_expr_test:
      - expr: *firing
        eval_time: 75m
        exp_samples: [{labels: '{alertname="LockLost"}', value: 1}]

  - name: clients wait for a busy lock
    interval: 1m
    input_series:
      - series: 'redlatch_held{instance="a", redlatch_configuration="majority(#0)", redlatch_lock_name="report"}'
        values: 1x120
      - series: 'redlatch_waiting{instance="a", redlatch_configuration="majority(#0)", redlatch_lock_name="report"}'
        values: 2x40 0x80
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="LockContended"}', value: 1}]
      - expr: *firing
        eval_time: 60m
        exp_samples: []
