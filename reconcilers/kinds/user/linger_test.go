package user

import (
	"errors"
	"os"
	"testing"

	"pgregory.net/rapid"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

func TestSystemdLingerPassesTheReconcilerConformanceSuite(t *testing.T) {
	laws.Run(t, laws.Subject{
		ToolState: []string{"/var/lib/systemd/linger"},
		Type:      LingerType(),
		Form:      &lingerForm,
		Samples: map[string]func(t *rapid.T) scrolls.Attrs{"user": func(t *rapid.T) scrolls.Attrs {
			return scrolls.Attrs{"name": "ada", lingersAttr: rapid.Bool().Draw(t, "linger")}
		}},
		Host:     drawLinger,
		Lost:     []string{"/etc/passwd"},
		Applying: true,
		InMemory: true,
		Drift: func(b *laws.Bench) string {
			if b.Glyph.Attrs[lingersAttr] == true {
				b.RunByHand("loginctl", "--", "disable-linger", "ada")
			} else {
				b.RunByHand("loginctl", "--", "enable-linger", "ada")
			}
			return ""
		},
	})
}

// drawLinger draws whether ada lingers, and whether she is logged in. Either keeps her systemd running.
func drawLinger(b *laws.Bench) func() string {
	const file, unit = lingerDir + "/ada", "[Service]\nExecStart=/fake/run\n"
	sd := &fake.Systemd{Root: b.Root}
	b.Must(errors.Join(
		sd.Boot(), os.MkdirAll(b.Root+lingerDir, 0o755), sd.Write("/etc/passwd", "ada:x:1000:1000::/home/ada:/bin/sh\n"),
		sd.Write("/usr/lib/systemd/system/user@.service", "[Unit]\nRequires=user-runtime-dir@1000.service\n"+unit),
		sd.Write("/usr/lib/systemd/system/user-runtime-dir@.service", unit),
	))
	lingers, loggedIn := rapid.Bool().Draw(b.T, "lingers"), rapid.Bool().Draw(b.T, "logged in")
	if lingers {
		b.Must(sd.Write(file, ""))
	}
	if loggedIn {
		b.Must(sd.Write("/run/systemd/users/1000", "NAME=ada\nSTATE=active\n"))
	}
	if lingers || loggedIn {
		sd.Run("systemctl", "start", "user@1000.service")
	}
	laws.Programs(b.World.Host, func(c host.Command) (fake.Answer, bool, error) {
		switch {
		case c.Argv[0] == "getent":
			return fake.Answer{Code: 2}, true, nil
		case c.Argv[0] == "loginctl" && c.Argv[2] == "enable-linger":
			return fake.Answer{}, true, sd.Write(file, "")
		case c.Argv[0] == "loginctl":
			return fake.Answer{}, true, os.Remove(b.Root + file)
		}
		a, found := sd.Run(c.Argv...)
		return a, found, nil
	})
	return func() string {
		if _, err := os.Lstat(b.Root + file); err != nil {
			return sd.Print()
		}
		return sd.Print() + "\nlingers"
	}
}
