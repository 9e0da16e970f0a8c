# Tests of docs/alerts.yaml that cover hours, and therefore have longer steps than alerts_test.yaml.
rule_files: [../../../docs/alerts.yaml]
evaluation_interval: 5m
tests:
  - name: A bucket is busy for an hour each day. Only the first end is a surprise.
    interval: 5m
    input_series:
      - {series: 'up{job="weir", instance="a"}', values: "1x312"}
      - {series: 'weir_decisions_total{job="weir", bucket="paid", outcome="allowed"}', values: "0+3000x12 36000x275 39000+3000x11 72000x12"}
      - {series: 'weir_decisions_total{job="weir", bucket="user", outcome="allowed"}', values: "0+3000x312"}
    promql_expr_test:
      - {expr: &firing 'count by (alertname, job, bucket) (ALERTS{alertstate="firing"})', eval_time: 1h20m, exp_samples: [{labels: '{alertname="WeirBucketWentIdle", job="weir", bucket="paid"}', value: 1}]}
      - {expr: *firing, eval_time: 25h20m, exp_samples: []}

  - name: Buckets go idle for the harmless reason that their job names.
    interval: 1m
    input_series:
      - {series: 'up{job="weir", instance="a"}', values: "1x95"}
      - {series: 'weir_decisions_total{job="night", bucket="paid", outcome="allowed"}', values: "0+600x50 30000x60"}
      - {series: 'weir_decisions_total{job="night", bucket="user", outcome="allowed"}', values: "0+600x50 30200+200x60"}
      - {series: 'weir_decisions_total{job="no traffic", bucket="paid", outcome="allowed"}', values: "0+600x50 30000x60"}
      - {series: 'weir_decisions_total{job="no traffic", bucket="user", outcome="allowed"}', values: "0+600x50 30000x60"}
      - {series: 'weir_decisions_total{job="removed", bucket="paid", outcome="allowed"}', values: "0+600x50 stale"}
      - {series: 'weir_decisions_total{job="removed", bucket="user", outcome="allowed"}', values: "0+600x110"}
      - {series: 'weir_decisions_total{job="seldom used", bucket="paid", outcome="allowed"}', values: "0+2x50 100x60"}
      - {series: 'weir_decisions_total{job="seldom used", bucket="user", outcome="allowed"}', values: "0+600x110"}
      - {series: 'weir_decisions_total{job="one burst", bucket="paid", outcome="allowed"}', values: "0x40 0+600x9 5400x60"}
      - {series: 'weir_decisions_total{job="one burst", bucket="user", outcome="allowed"}', values: "0+600x110"}
      - {series: 'weir_decisions_total{job="restart", bucket="paid", outcome="allowed"}', values: "0+600x50 0+600x60"}
      - {series: 'weir_decisions_total{job="restart", bucket="user", outcome="allowed"}', values: "0+600x110"}
    promql_expr_test:
      - {expr: 'count by (alertname, job, bucket) (count_over_time(ALERTS{alertstate="firing"}[2h]))', eval_time: 90m, exp_samples: []}

  - name: A route is renamed after 50 minutes, and corrected after 160. At 100 minutes, each job has the event that it names.
    interval: 1m
    input_series:
      - {series: 'up{job="weir", instance="a"}', values: "1x200"}
      - {series: 'weir_decisions_total{job="Prometheus is down", bucket="paid", outcome="allowed"}', values: "0+600x50 30000x48 _x30 30000x30 30600+600x9 36000x30"}
      - {series: 'weir_decisions_total{job="Prometheus is down", bucket="user", outcome="allowed"}', values: "0+600x99 _x30 78000+600x70"}
      - {series: 'weir_decisions_total{job="failed scrape", bucket="paid", outcome="allowed"}', values: "0+600x50 30000x48 stale 30000x59 30600+600x40"}
      - {series: 'weir_decisions_total{job="failed scrape", bucket="user", outcome="allowed"}', values: "0+600x99 stale 60600+600x100"}
      - {series: 'weir_decisions_total{job="stray request", bucket="paid", outcome="allowed"}', values: "0+600x50 30000x48 30001x60 30600+600x40"}
      - {series: 'weir_decisions_total{job="stray request", bucket="user", outcome="allowed"}', values: "0+600x200"}
      - {series: 'weir_decisions_total{job="removed", bucket="paid", outcome="allowed"}', values: "0+600x50 30000x48 stale"}
      - {series: 'weir_decisions_total{job="removed", bucket="user", outcome="allowed"}', values: "0+600x200"}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 100m, exp_samples: [{labels: '{}', value: 4}]}
      - {expr: 'ALERTS{job="Prometheus is down"}', eval_time: 125m, exp_samples: []} # as after a restart, the alert's state is gone
      - expr: *firing
        eval_time: 155m
        exp_samples:
          - {labels: '{alertname="WeirBucketWentIdle", job="Prometheus is down", bucket="paid"}', value: 1}
          - {labels: '{alertname="WeirBucketWentIdle", job="failed scrape", bucket="paid"}', value: 1}
          - {labels: '{alertname="WeirBucketWentIdle", job="stray request", bucket="paid"}', value: 1}
      - {expr: *firing, eval_time: 165m, exp_samples: []}
      - {expr: *firing, eval_time: 200m, exp_samples: []} # a later rest does not revive it

  - name: A job is busy for 35 minutes of each hour. From the second day on, that is no surprise.
    interval: 5m
    input_series:
      - {series: 'up{job="weir", instance="a"}', values: "1x323"}
      - {series: 'weir_decisions_total{job="weir", bucket="paid", outcome="allowed"}', values: "0+3000x7 21000x3 0+3000x7 21000x3 0+3000x7 21000x3 0+3000x7 21000x3 0+3000x7 21000x3 0+3000x7 21000x3 0+3000x7 21000x3 0+3000x7 21000x3 0+3000x7 21000x3 0+3000x7 21000x3 0+3000x7 21000x3 0+3000x7 21000x3 0+3000x7 21000x3 0+3000x7 21000x3 0+3000x7 21000x3 0+3000x7 21000x3 0+3000x7 21000x3 0+3000x7 21000x3 0+3000x7 21000x3 0+3000x7 21000x3 0+3000x7 21000x3 0+3000x7 21000x3 0+3000x7 21000x3 0+3000x7 21000x3 0+3000x7 21000x3 0+3000x7 21000x3 0+3000x7 21000x3"}
      - {series: 'weir_decisions_total{job="weir", bucket="user", outcome="allowed"}', values: "0+3000x323"}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[2h])', eval_time: 26h55m, exp_samples: []}
