// Package effect tests on booted hosts whether golem notices a change that does not take effect.
package effect

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestMain(m *testing.M) { harness.Main(m) }

// A document has the fields of a plan, report or status that these tests read.
type document struct {
	NotInEffect  []struct{ Key, Unit, Reason, Fix string } `json:"not_in_effect"`
	LoggedErrors []struct{ Unit, Line string }             `json:"logged_errors"`
	Ports        []struct {
		Unit           string
		Opened, Closed []string
	}
	Leaves []struct{ Attempts int }

	t    testing.TB
	text string
}

// ask runs golem with --json, and checks the result against a schema.
func ask(m *machine.Machine, code int, schema string, args ...string) document {
	m.T.Helper()
	d := document{t: m.T, text: strings.TrimSpace(m.Golem(code, append(args, "--json")...).Stdout)}
	last := d.text
	if schema == "report" {
		last = last[strings.LastIndexByte(last, '\n')+1:]
	}
	harness.NewValidator().Fits(m.T.(*testing.T), schema+".schema.json", last)
	m.Check(json.Unmarshal([]byte(last), &d))
	return d
}

func plan(m *machine.Machine) document { return ask(m, 0, "plan", "plan", machine.Site) }

// status wants golem status to exit 0.
func status(m *machine.Machine) document { return ask(m, 0, "status", "status") }

// failingStatus wants golem status to exit 3.
func failingStatus(m *machine.Machine) document { return ask(m, 3, "status", "status") }

// refused wants the apply to be refused with some texts, and to change no file. It returns the first lines to write, if any.
func refused(m *machine.Machine, texts ...string) (cure string) {
	m.T.Helper()
	m.Sh("touch /run/before-refusal")
	output := m.ApplyFails(1)
	harness.SaysAll(m.T, strings.Join(strings.Fields(output), " "), append(texts, "ignore_checks")...)
	if changed := m.Must("find", "/etc", "-cnewer", "/run/before-refusal"); changed != "" {
		m.T.Errorf("the refused run has changed:\n%s", changed)
	}
	if !strings.Contains(output, "\nWrite ") {
		return ""
	}
	return strings.Join(harness.Cures(m.T, output), "\n") + "\n"
}

// released is a golem that applies a change without its trigger.
const released = "0f131158"

// idleHandler is a triggered command that loads nothing, which golem finds out only after the run.
func idleHandler(path string) string {
	return fmt.Sprintf("command \"load\" {\n  run = [\"true\"]\n  triggered_by = [%q]\n}", path)
}

func apply(m *machine.Machine, code int) document {
	m.T.Helper()
	return ask(m, code, "report", machine.ApplySite...)
}

// warns wants exactly one entry in not_in_effect for each text.
func (d document) warns(texts ...string) document {
	d.t.Helper()
	if d.NotInEffect == nil || !matchesEach(d.NotInEffect, texts) {
		d.t.Fatalf("not_in_effect is %+v, want %q", d.NotInEffect, texts)
	}
	return d
}

// quotes wants exactly one entry in logged_errors for each text.
func (d document) quotes(texts ...string) document {
	d.t.Helper()
	if !matchesEach(d.LoggedErrors, texts) {
		d.t.Errorf("logged_errors is %+v, want %q", d.LoggedErrors, texts)
	}
	return d
}

func matchesEach[T any](got []T, texts []string) bool {
	return slices.EqualFunc(got, texts, func(entry T, text string) bool { return strings.Contains(fmt.Sprint(entry), text) })
}

// These are settings of a policy. golem judges which files a reload opened only after a watch of a second.
const (
	noWatch    = "stays_up = \"0s\"\n"
	shortWatch = "stays_up = \"300ms\"\n"
	fullWatch  = "stays_up = \"1s\"\n"
)

func declare(m *machine.Machine, policy string, glyphs ...string) {
	m.Declare("policy {\n" + policy + "\n}\n" + strings.Join(glyphs, "\n") + "\n")
}

func file(path, content string) string { return fmt.Sprintf("file %q { content = %q }", path, content) }

func triggered(unit, verb, path string) string {
	return fmt.Sprintf("service %q { %s_on = [\"file:%s\"] }", unit, verb, path)
}

func lacks(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if strings.Contains(text, part) {
			t.Errorf("%q is in:\n%s", part, text)
		}
	}
}

// toy starts a server whose configuration is a shell script, which runs at each start and reload. It returns that file.
func toy(m *machine.Machine, name string, settings ...string) string {
	conf := "/etc/" + name + "/main.conf"
	m.Write(conf, "")
	m.Unit(name+".service", fmt.Sprintf("[Unit]\nStartLimitIntervalSec=0\n[Service]\n"+
		"ExecStart=/bin/sh -c '. %[1]s; exec sleep infinity'\nExecReload=/bin/sh %[1]s\n%s\n", conf, strings.Join(settings, "\n")))
	m.Must("systemctl", "start", name)
	return conf
}
