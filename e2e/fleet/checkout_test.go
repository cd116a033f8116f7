package fleet

import (
	"os"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

func TestACopiedDirectoryThatBecomesLessReadableGetsAWarning(t *testing.T) {
	withCopiedSite(t, func(t *testing.T, s *copiedSite) {
		const warning = "Fewer users will be able to read"
		noWarning := func(when, output string) {
			if strings.Contains(strings.Join(strings.Fields(output), " "), warning) {
				t.Errorf("%s gets the warning:\n%s", when, output)
			}
		}
		noWarning("a new directory", s.deploy())
		s.Must(os.Chmod(s.dest+".env", 0o644))
		noWarning("a repair", s.deploy())

		s.Must(os.Chmod(s.source+"index", 0o640))
		s.Must(os.Chmod(s.source+"run", 0o750))
		harness.SaysAll(t, s.deploy(), warning+" /srv/www/index (0644 → 0640) and 1 more path", "umask 022")
		s.Must(os.Chmod(s.source+"index", 0o644))
		noWarning("more access", s.deploy())
	})
}

func TestAProgramWithWindowsLineEndingsIsRefused(t *testing.T) {
	withCopiedSite(t, func(t *testing.T, s *copiedSite) {
		s.Must(os.WriteFile(s.source+"run", []byte("#!/bin/sh\r\n"), 0o755))
		code := map[bool]int{true: 3, false: 1}[strings.HasSuffix(t.Name(), "/on")] // a rollout leaves the host out
		harness.SaysAll(t, s.golem(code, "apply", "--auto-approve", s.scroll), "main.hcl line 2", `public/run" ends in a carriage return`)
		if _, err := os.Lstat(s.dest); err == nil {
			t.Error("the directory was copied")
		}
	})
}

func TestAJSONVariableFileReachesTheHostAndShowsNoSecret(t *testing.T) {
	withCopiedSite(t, func(t *testing.T, s *copiedSite) {
		s.files("site/main.hcl", `
name = "site"
variable "ports" { type = list(number) }
variable "pw" { sensitive = true }
file "/app.conf" { content = "${var.ports[1]} ${var.pw}" }`,
			"values.json", "\ufeff{\r\n  \"ports\": [80, 443],\r\n  \"pw\": \"hunter2-${x}\"\r\n}\r\n")
		if said := s.golem(0, "apply", "--auto-approve", "--var-file", s.repo+"/values.json", s.scroll); strings.Contains(said, "hunter2") {
			t.Errorf("the secret shows:\n%s", said)
		}
		s.has("web1", "/app.conf", "443 hunter2-${x}")
	})
}
