package capture

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/host"
)

func TestEveryCallOfSystemctlIsRecordedOrTheCommandFails(t *testing.T) {
	b := newBench(t)
	must(t, errors.Join(os.MkdirAll(b.h.Root+"/usr/bin", 0o755), os.WriteFile(b.h.Root+"/usr/bin/systemctl", nil, 0o755)))
	before := b.print(t)
	run := func(calls int) (*Outcome, error) {
		script := slices.Repeat([]op{{"start", "/data/unit", "/data/said", 0}}, calls)
		out, _, err := Run(t.Context(), b.h, b.command("/play", scriptWord, "/", string(host.Encode(script))), Options{})
		return out, err
	}
	const fitting, tooMany = 500, 700 // a call has 214 bytes

	out, err := run(fitting)
	must(t, err)
	if len(out.Units) != fitting {
		t.Errorf("%d of %d calls are recorded", len(out.Units), fitting)
	}
	must(t, out.Close())

	if _, err := run(tooMany); err == nil || !strings.Contains(err.Error(), "take more than 128 KiB") {
		t.Errorf("a command with %d calls ends with %v", tooMany, err)
	}
	if now := b.print(t); now != before {
		t.Errorf("the host is\n%s\nand was\n%s", now, before)
	}
}
