package packages

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
	"golem/e2e/steady"
	"golem/e2e/steady/lives"
)

func TestAnUndoTakesNothingThatIsInUse(t *testing.T) {
	t.Parallel()
	chosen := []string{"try,destroy,unit,acl,move,tool,back"} // no host in memory has a try
	lives.Run(t, steady.First(t, 60, steady.Tries(1, 6)), chosen, true, bootUsedHost)
}

// A usedHost is a booted lives.Host.
type usedHost struct{ m *machine.Machine }

func bootUsedHost(t *testing.T) lives.Host {
	m := machine.Boot(t)
	alder := toy{name: "alder", traits: []string{"account", "key", "state", "index"}}.version(1)
	// Like PostgreSQL's, its purge also empties the directory that a link leads to.
	alder.Postrm = "[ \"$1\" != purge ] || rm -rf /var/lib/alder/main/*\n" + alder.Postrm
	m.Repo(basePackage(1), alder, toy{name: "cedar", traits: []string{"index"}}.version(1),
		toy{name: "birch"}.version(1), toy{name: "birch", depends: "alder"}.version(2))
	byHand(m, "install base")
	return usedHost{m}
}

func (h usedHost) Sh(script string) error {
	if a := h.m.Run("sh", "-ec", "cd /\n"+script); a.Code != 0 {
		return fmt.Errorf("exit %d: %s%s", a.Code, a.Stdout, a.Stderr)
	}
	return nil
}

func (h usedHost) Install(name string) { byHand(h.m, "install "+name) }

func (h usedHost) Backups() string { return h.m.Golem(0, "backups", "list").Stdout }

func (h usedHost) SetProbe(script string) {
	h.m.Write("/usr/local/bin/probe", "#!/bin/sh -e\ncd /\n"+script+"\n")
	h.m.Must("chmod", "+x", "/usr/local/bin/probe")
}

func (h usedHost) Golem(command, scroll, text string, fails bool) string {
	m, args, code := h.m, append(strings.Fields(command), "--auto-approve"), 0 // a run that leaves the host worse exits 3
	if fails {
		args, code = append(args, "--json"), 3
	}
	if scroll != "" && command != "rollback --upgrade" {
		args = append(args, "--name", scroll)
	}
	switch command {
	case "apply":
		m.Write("/root/"+scroll+"/main.hcl", text+"\n")
		args = append(args, "/root/"+scroll)
	case "upgrade":
		args = append(args, "--full")
	case "try":
		args = append(args, "--", "sh", "-c", lives.TryLine)
	}
	said := strings.TrimSpace(m.Golem(code, args...).Stdout)
	if fails {
		said = said[strings.LastIndexByte(said, '\n')+1:]
		var report struct{ Worse []any }
		if err := json.Unmarshal([]byte(said), &report); err != nil || len(report.Worse) > 0 {
			m.T.Fatalf("the failed run leaves the host worse (%v): %s", err, said)
		}
	}
	m.T.Logf("golem %s\n%s", command, said)
	m.Sh(`test -z "$(dpkg --audit)"; test ! -s /var/lib/dpkg/statoverride || dpkg-statoverride --list`)
	plan, _, _ := strings.Cut(said, "\nPlan: ")
	return plan
}
