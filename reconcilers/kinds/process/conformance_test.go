package process_test

import (
	"errors"
	"os"
	"testing"

	"pgregory.net/rapid"

	"golem/e2e/steady"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file"
	"golem/reconcilers/kinds/process"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

func TestConformance(t *testing.T) {
	steady.NeedRoot(t, "give files to others")
	laws.Run(t, laws.Subject{
		Type:     process.Type(),
		Samples:  map[string]func(t *rapid.T) scrolls.Attrs{"process": sampleProcess},
		Host:     bootSystemd,
		Lost:     []string{"/etc/systemd/system", "/var/lib/golem"},
		Lose:     []string{"systemctl", "daemon-reload"},
		Sweepers: []*port.ResourceType{file.Type()},
		InMemory: true,
		Drift: func(b *laws.Bench) string {
			if b.OneOf("the unit", "the state") == "the state" {
				b.RunByHand("systemctl", "disable", "--now", "own.service")
				return ""
			}
			b.EditByHand("/etc/systemd/system/own.service", "[Service]\n", "[Service]\nNice=5\n")
			return "Nice=5"
		},
	})
}

// bootSystemd makes a host with a unit that is none of golem's.
func bootSystemd(b *laws.Bench) func() string {
	sd := &fake.Systemd{Root: b.Root}
	b.Must(errors.Join(sd.Boot(), os.MkdirAll(b.Root+"/etc/systemd/system", 0o755)))
	b.Must(sd.Write("/usr/lib/systemd/system/beside.service", "[Service]\nExecStart=/fake/run\n[Install]\nWantedBy=multi-user.target\n"))
	run := func(argv ...string) (fake.Answer, bool) { return sd.Run(append([]string{"systemctl"}, argv...)...) }
	if rapid.Bool().Draw(b.T, "beside") {
		if a, _ := run("enable", "--now", "beside.service"); a.Code != 0 {
			b.Fatal(a.Err)
		}
	}
	laws.Programs(b.World.Host, func(c host.Command) (fake.Answer, bool, error) {
		a, found := sd.Run(c.Argv...)
		return a, found, nil
	})
	return func() string { return b.PrintFiles() + sd.Print() }
}

func sampleProcess(t *rapid.T) scrolls.Attrs {
	a := scrolls.Attrs{"name": "own", "command": []any{"/fake/run", "x"}}
	if rapid.Bool().Draw(t, "bundle") {
		a["bundle"] = map[string]any{"run.sh": "#!/bin/sh\n", "lib/words": "one\n"}
	}
	if rapid.Bool().Draw(t, "timed") {
		a["schedule"] = "daily"
	}
	if rapid.Bool().Draw(t, "off") {
		a["enabled"] = false
	}
	if rapid.Bool().Draw(t, "stopped") {
		a["state"] = "stopped"
	}
	return a
}
