package enginetest

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	theHost "golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/fakednf"
	"golem/reconcilers/testkit/laws"
)

// A wholeHost is a host on which every kind finds the programs that it needs, all of them fakes.
type wholeHost struct {
	*applytest.TempHost
	sd       *fake.Systemd
	apt      *fake.Machine
	dnf      *fakednf.Host // nil unless the story has made this an rpm host
	pods     *fake.Pods
	compose  *fake.Compose
	accounts *fake.Accounts
	programs fake.Programs
	name     string // that it runs with
	full     string // the path that cannot be written: its disk is full
}

func newWholeHost(t *testing.T) *wholeHost {
	t.Helper()
	l := applytest.NewTempHost(t)
	t.Cleanup(l.Remove)
	h := &wholeHost{
		TempHost: l, sd: &fake.Systemd{Root: l.RootDir}, apt: fake.New(l.RootDir), pods: &fake.Pods{},
		accounts: &fake.Accounts{Root: l.RootDir}, programs: fake.Programs{Root: l.RootDir}, name: "debian",
		compose: &fake.Compose{Root: l.RootDir, Registry: []string{"wiki:1.41", "wiki:1.42", "postgres:17"}},
	}
	h.apt.Archive = []*fake.Package{
		{Name: "nginx-light", Version: "1.22.1-9", Arch: "amd64", Depends: "nginx-common"},
		{Name: "nginx-light", Version: "1.24.0-1", Arch: "amd64", Depends: "nginx-common"},
		{Name: "nginx-common", Version: "1.24.0-1", Arch: "all", Conffiles: map[string]string{"/etc/nginx/nginx.conf": "user www-data;\n"}},
		{Name: "curl", Version: "7.88.1-10", Arch: "amd64"},
		{Name: "broken", Version: "2.0", Arch: "all", FailsToConfigure: true},
	}
	h.apt.Install(h.apt.Archive[3], false)
	err := errors.Join(h.sd.Boot(), h.accounts.Boot(), h.apt.Save())
	for _, dir := range []string{"/etc/systemd/system", "/srv/data", "/opt", "/usr/local"} {
		err = errors.Join(err, os.MkdirAll(h.RootDir+dir, 0o755))
	}
	for unit, text := range map[string]string{
		"nginx.service": "[Service]\nType=notify\nExecStart=/fake/run\nExecReload=/fake/reload\n[Install]\nWantedBy=multi-user.target\n",
		"cron.service":  "[Service]\nExecStart=/fake/run\n[Install]\nWantedBy=multi-user.target\n",
		"app.service":   "[Service]\nType=forking\nExecStart=/fake/fail\n",
	} {
		err = errors.Join(err, h.sd.Write(applytest.LibUnits+unit, text))
	}
	if err != nil {
		t.Fatal(err)
	}
	h.pods.Change("podman", func(e *fake.Engine) {
		for n, name := range []string{"nginx:1.26", "nginx:1.27"} {
			image := &fake.Image{ID: strings.Repeat(string(rune('a'+n)), 64), Names: []string{name}}
			if n == 0 {
				e.Images[image.ID] = image
			} else {
				e.Registry[name] = image
			}
		}
	})
	h.Arrange = func(host *theHost.Host) {
		laws.Programs(host, func(c theHost.Command) (fake.Answer, bool, error) { return h.answer(c.Argv, c.Dir, c.Stdin) })
		host.Sleep = func(_ context.Context, d time.Duration) error { h.sd.Sleep(d); return nil }
	}
	return h
}

// answer is what the host's program does.
func (h *wholeHost) answer(argv []string, dir string, stdin []byte) (fake.Answer, bool, error) {
	switch filepath.Base(argv[0]) {
	case "hostname":
		if len(argv) > 1 {
			h.name = argv[1]
		}
		return fake.Answer{Out: h.name + "\n"}, true, nil
	case "apt-get", "apt-cache", "apt-config", "apt-mark", "dpkg", "dpkg-query":
		a, err := h.apt.Run(argv, dir)
		return a, true, err
	case "getent", "useradd", "usermod", "userdel", "groupadd", "groupdel", "gpasswd":
		return h.accounts.Run(argv...)
	case "docker", "docker-compose":
		a, ok := h.compose.Run(stdin, argv...)
		return a, ok, nil
	case "become-rpm-host":
		var err error
		h.dnf, err = fakednf.New(h.RootDir)
		return fake.Answer{}, true, errors.Join(err, os.RemoveAll(h.RootDir+"/var/lib/dpkg"))
	case "rpm", "dnf", "python3", "publish":
		if h.dnf != nil {
			return h.dnf.Run(theHost.Command{Argv: argv, Stdin: stdin})
		}
	case "golem-restic":
		return fake.Answer{}, true, os.RemoveAll(h.RootDir + "/var/lib/golem-restic/pending/" + argv[2])
	case "mkdir":
		return fake.Answer{}, true, os.MkdirAll(h.RootDir+argv[1], 0o755)
	case "ln":
		return fake.Answer{}, true, os.Symlink(argv[1], h.RootDir+argv[2])
	case "git":
		return fake.Git(h.RootDir+dir, argv[1:]), true, nil
	case "full":
		h.full = argv[1]
		return fake.Answer{}, true, nil
	}
	for _, run := range []func(...string) (fake.Answer, bool){h.sd.Run, h.pods.Run, h.programs.Run, fake.Kernel{Root: h.RootDir}.Run, fake.Locales{Root: h.RootDir}.Run} {
		if a, ok := run(argv...); ok {
			return a, true, nil
		}
	}
	return fake.Answer{}, false, nil
}

// fault fails what writes to the full disk.
func (h *wholeHost) fault(_, path string) error {
	if h.full != "" && path == h.full {
		return unix.ENOSPC
	}
	return nil
}
