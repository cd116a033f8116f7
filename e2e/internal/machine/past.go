package machine

import (
	_ "embed"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

//go:embed past_setup.sh
var pastSetupScript string

// PastKeys is the directory with the private SSH keys of the users me, old and root of a HostWithPast, each named after its user.
const PastKeys = "/srv/desk"

// A HostWithPast is a host of BootWhole that was set up by hand before golem came. past_setup.sh has all that was done:
//
//   - Passwords expire after 60 days. sshd admits only the group sshusers, and not root. The users me (with sudo) and old have keys.
//   - /srv and /opt are links into /data.
//   - /etc/environment names a proxy, which is the only way to OutsideDomain.
//   - ufw admits the ports 22, 80, 443 and 8443. tool.service listens on 8443, and intranet.service on 9090.
//   - nginx serves wiki.test on 80 and 443, without default_server. Debian's default site is disabled.
//   - PostgreSQL has the database wiki.
//
// The client and the proxy do not survive a reboot.
type HostWithPast struct {
	*Machine
	Outside Client // the machine's client; do not plug in a second one
	Proxy   *Proxy

	uses map[string]use
}

// A use is a command of the machine, and a text that the command's output must have.
type use struct {
	argv []string
	want string
}

// BootWithPast boots a HostWithPast, and wants all of its uses to work.
func BootWithPast(t testing.TB) *HostWithPast {
	t.Helper()
	m := BootWhole(t)
	ufw, err := ufwPackage()
	if err != nil {
		t.Fatalf("no package of ufw: %v", err)
	}
	m.CopyIn(ufw, "/tmp/ufw.deb")
	m.Must("sh", "-ec", pastSetupScript, "sh", "/tmp/ufw.deb", ProxyURL, PastKeys)
	m.StartServer("postgresql")
	m.SQL("postgresql", "postgres", "CREATE DATABASE wiki")
	m.SQL("postgresql", "wiki", "CREATE TABLE pages AS SELECT 'the first page' AS title")

	h := &HostWithPast{Machine: m, Outside: m.Client(), Proxy: m.StartProxy(), uses: map[string]use{}}
	h.WantLogin("me", "logged in")
	h.WantLogin("old", "logged in")
	h.WantLogin("root", "Permission denied")
	for _, name := range []string{"wiki.test", "www.wiki.test", HostAddress} {
		h.WantPage("http://"+name, "the wiki")
		h.WantPage("https://"+name, "the wiki")
	}
	h.WantPage("http://"+HostAddress+":8443", "the tool")
	h.WantClosed("9090")
	h.uses["database wiki"] = use{[]string{"runuser", "-u", "postgres", "--", "psql", "-XAtc", "TABLE pages", "wiki"}, "the first page"}
	h.StillWorks("before golem came")
	return h
}

// WantLogin sets what StillWorks wants of a login with the user's key in PastKeys: "logged in", or a message of ssh.
func (h *HostWithPast) WantLogin(user, want string) {
	h.uses["login of "+user] = use{h.Outside.Argv(
		"ssh", "-F", "none", "-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null", "-o", "BatchMode=yes",
		"-o", "KexAlgorithms=curve25519-sha256", "-i", PastKeys+"/"+user, user+"@"+HostAddress, "echo logged in",
	), want}
}

// WantPage sets what StillWorks wants of a URL: a text of the page or its headers, or a message of curl. Every name leads to the host.
func (h *HostWithPast) WantPage(url, want string) {
	h.uses[url] = use{h.curl("60", url), want}
}

// WantClosed makes StillWorks want a port to drop or refuse the client.
func (h *HostWithPast) WantClosed(port string) {
	url := "http://" + HostAddress + ":" + port
	h.uses[url] = use{h.curl("0.3", url), "connections: 0"}
}

func (h *HostWithPast) curl(connectTimeout, url string) []string {
	return h.Outside.Argv("curl", "-sSik", "--connect-timeout", connectTimeout, "--max-time", "60", "--connect-to", "::"+HostAddress+":",
		"--write-out", "\nconnections: %{num_connects}\n", url)
}

// StillWorks asks from outside, without golem's code. It wants every login, site and port as it was at first, or as the test has set since.
func (h *HostWithPast) StillWorks(when string) {
	h.T.Helper()
	for _, name := range slices.Sorted(maps.Keys(h.uses)) {
		u := h.uses[name]
		a := h.Run(u.argv...)
		if said := a.Stdout + a.Stderr; !strings.Contains(said, u.want) {
			h.T.Errorf("%s, %s: want %q, got:\n%s", when, name, u.want, said)
		}
	}
}

// ufwPackage returns the path of ufw's package. The cache keeps only that file, because another copy of a whole tree takes minutes.
var ufwPackage = sync.OnceValues(func() (string, error) {
	const script = "mkdir /srv/ufw; cd /srv/ufw; apt-get download -o APT::Cache-HashTableSize=196613 ufw; mv ufw_*.deb ufw.deb"
	download := func(tree, mirror string) error {
		return WithSources(tree, Source(mirror), func() error { return InTree(tree)("sh", "-ec", script) })
	}
	dir, err := CachedOver("ufw", func(base, dir string) error {
		scratch := dir + ".scratch"
		if err := errors.Join(os.RemoveAll(scratch), TreeOver(base, scratch, download)); err != nil {
			return err
		}
		return errors.Join(os.Rename(filepath.Join(scratch, "srv/ufw"), dir), os.RemoveAll(scratch))
	}, script)
	return filepath.Join(dir, "ufw.deb"), err
})
