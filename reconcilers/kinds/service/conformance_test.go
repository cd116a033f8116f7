package service

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

var subject = laws.Subject{
	Type:     Type(),
	Samples:  map[string]func(t *rapid.T) scrolls.Attrs{"service": sampleService},
	Host:     drawUnits,
	Lost:     []string{"/usr/lib/systemd/system/web.service", "/etc/systemd/system"},
	Lose:     []string{"systemctl", "daemon-reload"},
	InMemory: true,
	Drift:    driftOf("systemctl"),
}

func TestConformance(t *testing.T) { laws.Run(t, subject) }

const (
	webUnit = "[Unit]\nWants=helper.service none.service\n[Service]\nExecStart=/fake/run\nExecReload=/fake/reload\n[Install]\nWantedBy=multi-user.target\nAlias=www.service\nAlso=web-extra.timer\n"
	webSock = "[Socket]\nListenStream=80\n[Install]\nWantedBy=sockets.target\n"
	webTime = "[Timer]\nOnCalendar=daily\nUnit=extra.service\n[Install]\nWantedBy=timers.target\n"
)

// drawUnits draws what was there before: web.service in some state, with a socket and
// with a timer that is enabled with it, and units beside it.
func drawUnits(b *laws.Bench) func() string {
	sd := &fake.Systemd{Root: b.Root}
	b.Must(errors.Join(sd.Boot(), os.MkdirAll(b.Root+"/etc/systemd/system", 0o755)))
	laws.Programs(b.World.Host, func(c host.Command) (fake.Answer, bool, error) {
		if slices.Contains(c.Env, "SYSTEMD_OFFLINE=1") { // package confine hides the builder's units from the real systemctl
			runtime := b.Root + "/run/systemd/system"
			b.Must(os.Rename(runtime, runtime+".hidden"))
			defer func() { b.Must(os.Rename(runtime+".hidden", runtime)) }()
		}
		a, found := sd.Run(c.Argv...)
		return a, found, nil
	})
	b.World.Host.Sleep = func(_ context.Context, d time.Duration) error { sd.Sleep(d); return nil }
	drawPast(b, sd, "/usr/lib/systemd/system/")
	return sd.Print
}

// driftOf returns a Drift that reverses one declared state of web.service with the given command.
func driftOf(systemctl ...string) func(b *laws.Bench) string {
	return func(b *laws.Bench) string {
		// A stop by hand also stops needs.service, and the repair would start helper.service. No glyph declares those.
		restartsAlone := !strings.Contains(b.Print(), "needs.service active") && strings.Contains(b.Print(), "helper.service active")
		var verbs []string
		for _, reverse := range []struct {
			attr     string
			declared any
			verb     string
		}{{"state", "running", "stop"}, {"enabled", true, "disable"}, {"enabled", false, "enable"}, {"masked", true, "unmask"}, {"masked", false, "mask"}} {
			isRefused := reverse.verb == "enable" && b.Glyph.Attrs["masked"] == true
			if b.Glyph.Attrs[reverse.attr] == reverse.declared && !isRefused && (reverse.verb != "stop" || restartsAlone) {
				verbs = append(verbs, reverse.verb)
			}
		}
		if len(verbs) == 0 {
			b.Skip("the glyph declares no state")
		}
		b.RunByHand(slices.Concat(systemctl, []string{b.OneOf(verbs...), "web.service"})...)
		return ""
	}
}

// drawPast writes the units into a directory, and draws their states.
func drawPast(b *laws.Bench, sd *fake.Systemd, lib string) {
	for name, text := range map[string]string{
		"web.service": webUnit, "web.socket": webSock, "web-extra.timer": webTime,
		"extra.service": "[Service]\nExecStart=/fake/run\n", "helper.service": "[Unit]\nRequires=deep.service\n[Service]\nExecStart=/fake/run\n",
		"deep.service": "[Service]\nExecStart=/fake/run\n", "beside.service": strings.NewReplacer("web", "other", "www", "vvv").Replace(webUnit),
		"needs.service": "[Unit]\nRequires=web.service\n[Service]\nExecStart=/fake/run\n",
	} {
		b.Must(sd.Write(lib+name, text))
	}
	b.Must(os.Symlink("web.service", b.Root+lib+"web-too.service"))
	run := func(when string, argv ...string) {
		if rapid.Bool().Draw(b.T, when) {
			if a, _ := sd.Run(append([]string{"systemctl"}, argv...)...); a.Code != 0 {
				b.Fatalf("%v: %s", argv, a.Err)
			}
		}
	}
	run("beside", "enable", "beside.service")
	run("socket", "start", "web.socket")
	run("helper", "start", "helper.service")
	run("running", "start", "web.service")
	run("helper off", "stop", "helper.service")
	run("needed", "start", "needs.service")
	run("enabled", "enable", "web.service")
	run("timer off", "disable", "web-extra.timer")
	run("enabled at run time", "enable", "--runtime", "web.service")
	run("masked", "mask", "web.service")
	run("masked at run time", "mask", "--runtime", "web.service")
}

// sampleService draws a wish that can be granted whatever web.service is found in, and
// that undeclaring gives back whole: a unit that golem stops is not started again.
func sampleService(t *rapid.T) scrolls.Attrs {
	a := scrolls.Attrs{"unit": rapid.SampledFrom([]string{"web", "web.service", "web-too.service"}).Draw(t, "unit")}
	switch rapid.SampledFrom([]string{"run", "mask", "enable", "reload"}).Draw(t, "wish") {
	case "run":
		a["state"], a["masked"] = "running", false
		if rapid.Bool().Draw(t, "and enable") {
			a["enabled"] = rapid.Bool().Draw(t, "enabled")
		}
	case "mask":
		a["masked"] = true
		if rapid.Bool().Draw(t, "and disable") {
			a["enabled"] = false
		}
	case "enable":
		a["enabled"], a["masked"] = rapid.Bool().Draw(t, "enabled"), false
	case "reload":
		a["restart_on"] = []any{"file:/etc/web/**"}
	}
	return a
}
