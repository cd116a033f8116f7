package fleet

import (
	"os/exec"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

// timers has three hosts for promtool test rules. Only the first has a timer that has stopped.
const timers = `rule_files: [alerts.yml]
evaluation_interval: 4m
tests:
  - interval: 4m
    input_series:
      - { series: 'golem_last_run_timestamp_seconds{instance="stopped",scroll="web"}', values: 0+0x90 }
      - { series: 'golem_paused{instance="stopped"}', values: 0+0x90 }
      - { series: 'golem_last_run_timestamp_seconds{instance="runs",scroll="web"}', values: 0+240x90 }
      - { series: 'golem_last_run_timestamp_seconds{instance="runs",scroll="by-hand"}', values: 0+0x90 }
      - { series: 'golem_last_run_timestamp_seconds{instance="paused",scroll="web"}', values: 0+0x90 }
      - { series: 'golem_paused{instance="paused"}', values: 1+0x90 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 5h
        exp_samples: [{ labels: '{alertname="GolemTimerStopped",instance="stopped"}', value: 1 }]
`

func TestPromtoolAcceptsTheMetricsAndAlertsOnAStoppedTimer(t *testing.T) {
	steady.NeedPrograms(t, "promtool")
	t.Parallel()
	o := appliedTree(t)
	promtool := func(input string, args ...string) {
		t.Helper()
		cmd := exec.Command("promtool", args...)
		cmd.Dir, cmd.Stdin = o.Dir, strings.NewReader(input)
		harness.NoError(t, harness.Quiet(cmd))
	}
	o.there(0, "web1", "pause", "a\"} 1\nb\xff\\")
	promtool(o.there(0, "web1", "status", "--prometheus").Stdout, "check", "metrics")
	promtool(o.want(0, "web1,away", "status", "--prometheus").Stdout, "check", "metrics")
	o.Write("alerts.yml", harness.Snippet(t, harness.ReadPage(t, "../../docs/status.md"), "alerts"))
	o.Write("timers.yml", timers)
	promtool("", "check", "rules", "alerts.yml")
	promtool("", "test", "rules", "timers.yml")
}
