package servers

import (
	"context"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
)

func TestBINDsStateIsComparedWithItsFiles(t *testing.T) {
	const (
		views = `options { dnssec-validation no; }; view "in" { dnssec-validation auto; }; view out { };`
		zones = `options { allow-new-zones yes; }; view "in" { zone "a" { type primary; file "a"; }; zone "." { type hint; }; };`
	)
	for _, c := range []struct{ settings, question, answer, loss string }{
		{"", "rndc tcp-timeouts", "tcp-idle-timeout=300\n", ""},
		{"options { tcp-idle-timeout 5000; };", "rndc tcp-timeouts", "tcp-idle-timeout=1200\n", ""},
		{"", "rndc tcp-timeouts", "tcp-idle-timeout=100\n", "undoes rndc tcp-timeouts"},
		{"", "rndc validation status", "DNSSEC validation is disabled (view _default)\n", "undoes rndc validation"},
		{views, "rndc validation status", "DNSSEC validation is enabled (view in)\nDNSSEC validation is disabled (view out)\n", ""},
		{views, "rndc validation status", "DNSSEC validation is disabled (view in)\n", "undoes rndc validation"},
		{zones, "rndc showzone a IN in", `zone "a" { type primary; file "a"; };`, ""},
		{zones, "rndc showzone a IN in", `zone "a" { type primary; file "b"; };`, "undoes rndc delzone and modzone"},
	} {
		answers := map[string]string{c.question: c.answer, "named-checkconf -p": c.settings}
		h := &host.Host{Exec: func(_ context.Context, command host.Command) (host.Output, error) {
			return host.Output{Stdout: []byte(answers[strings.Join(command.Argv, " ")])}, nil
		}}
		settings, loss := bindSyntax("", c.settings), ""
		change := &Change{Context: t.Context(), Host: h, Processes: []proc.Process{{}}, Before: settings, After: settings}
		if price := Bind.PriceOf(change); price != nil {
			loss = price.Loss
		}
		if loss != c.loss {
			t.Errorf("with %q and the answer %q, a reload costs %q", c.settings, c.answer, loss)
		}
	}
}
