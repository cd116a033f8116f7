package fleet

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestAnAddressIsParsedAsSSHParsesIt(t *testing.T) {
	for on, want := range map[string]string{
		"root@fd00::5:22":            "-l root -- fd00::5:22",
		"root@fd00::1":               "-l root -- fd00::1",
		"root@fd00::a":               "-l root -- fd00::a",
		"ssh://root@[fd00::5]:22":    "-p 22 -l root -- fd00::5",
		"web1,ssh://root@web2:2222":  "-- web1; -p 2222 -l root -- web2",
		"ssh://web1,ssh://web2":      "-- web1; -- web2",
		"ssh://web1,web2":            "-- web1; -- web2",
		`CORP\ana@web1`:              `-l CORP\ana -- web1`,
		"ana@corp.example@web1:2222": "-p 2222 -l ana@corp.example -- web1",
		"fe80::1%eth0":               "-- fe80::1%eth0",
	} {
		hosts, err := SelectHosts([]string{on}, nil, false)
		var got []string
		for _, h := range hosts {
			got = append(got, strings.Join(h.sshArgs(), " "))
		}
		if err != nil || strings.Join(got, "; ") != want {
			t.Errorf("--on %s: got %q, %v; want %s", on, got, err, want)
		}
	}
	if hosts, err := SelectHosts([]string{"ssh://fd00::5:22"}, nil, false); err == nil {
		t.Errorf("an IPv6 address without brackets is taken for %s", hosts[0].sshArgs())
	}
}

// slowSSH has a ConnectTimeout in its configuration, and takes a while to fail.
const slowSSH = `#!/bin/sh
[ "$1" != -G ] || exec printf 'user root\nconnecttimeout 90\n'
sleep 4; echo "it got there with $*" >&2; exit 1
`

func TestTheUsersConnectTimeoutWinsAndNoPortIsForwarded(t *testing.T) {
	defer func(login time.Duration) { loginTimeout = login }(loginTimeout)
	loginTimeout = 2 * time.Second
	dir := t.TempDir()
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	if err := os.WriteFile(filepath.Join(dir, "ssh"), []byte(slowSSH), 0o755); err != nil {
		t.Fatal(err)
	}
	f := &Fleet{Hosts: []*Host{{Name: "a", address: address{host: "a"}}}, Version: "dev", Command: Command{Quiet: true}}
	said := f.WithFirstHost(context.Background(), func(*Host, RemoteSource) error { return nil }).Error()
	if !strings.Contains(said, "it got there") || !strings.Contains(said, "ClearAllForwardings=yes") || strings.Contains(said, "ConnectTimeout") {
		t.Errorf("ssh: %.300s", said)
	}
}
