# Tests of the chart's alert WeirBackupFailed, for promtool test rules. rules.json is the rendered PrometheusRule.
rule_files: [rules.json]
evaluation_interval: 1m
tests:
  - name: A backup needs 50 minutes. The second, at 2h, fails. The third, at 4h, succeeds.
    interval: 1m
    input_series:
      - {series: 'kube_cronjob_status_last_schedule_time{namespace="shop", cronjob="weir-backup"}', values: "1x119 7200x119 14400x30"}
      - {series: 'kube_cronjob_status_last_successful_time{namespace="shop", cronjob="weir-backup"}', values: "_x50 3000x194 14700x25"}
    promql_expr_test:
      - {expr: &firing 'count by (job, namespace) (ALERTS{alertname="WeirBackupFailed", alertstate="firing"})', eval_time: 49m, exp_samples: []}
      - {expr: *firing, eval_time: 3h, exp_samples: []}
      - {expr: *firing, eval_time: 3h20m, exp_samples: &failed [{labels: '{job="weir.shop", namespace="shop"}', value: 1}]}
      - {expr: *firing, eval_time: 4h10m, exp_samples: []}

  - name: No backup has ever succeeded, except those of other releases.
    interval: 1m
    input_series:
      - {series: 'kube_cronjob_status_last_schedule_time{namespace="shop", cronjob="weir-backup"}', values: "1x90"}
      - {series: 'kube_cronjob_status_last_successful_time{namespace="blog", cronjob="weir-backup"}', values: "60x90"}
      - {series: 'kube_cronjob_status_last_successful_time{namespace="shop", cronjob="copy-weir-backup"}', values: "60x90"}
    promql_expr_test:
      - {expr: *firing, eval_time: 80m, exp_samples: *failed}

  - name: No backup has been due yet.
    interval: 1m
    input_series:
      - {series: 'kube_cronjob_status_last_schedule_time{namespace="blog", cronjob="weir-backup"}', values: "1x90"}
    promql_expr_test:
      - {expr: *firing, eval_time: 80m, exp_samples: []}
