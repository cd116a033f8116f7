package capture

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// scriptsTree is the tree of all hosts, with the tools that installer scripts call.
var scriptsTree = sync.OnceValues(func() (string, error) {
	names := []string{"curl", "sudo", "acl", "libcap2-bin"}
	if machine.WithAllInstallers {
		names = append(names, "git", "ansible-core", "python3-apt")
	}
	install := func(root, mirror string) error {
		return machine.WithSources(root, machine.Source(mirror), func() error {
			return machine.InTree(root)(append([]string{"apt-get", "install", "--yes", "--no-install-recommends", "-o", "APT::Cache-HashTableSize=196613"}, names...)...)
		})
	}
	return machine.CachedOver("scripts", func(base, tree string) error { return machine.TreeOver(base, tree, install) }, names)
})

// A vendorHost has a web server on loopback, with downloads and a signed apt repository. Its user ann may use sudo.
type vendorHost struct {
	*machine.Machine
	url string
}

func bootWithVendor(t *testing.T) vendorHost {
	t.Helper()
	machine.Need(t)
	tree, err := scriptsTree()
	if err != nil {
		t.Fatalf("no tree with the tools of installers: %v", err)
	}
	m := machine.BootOver(t, tree)
	server := m.LoopbackServer(http.FileServer(http.Dir(m.Inside("/srv/vendor"))).ServeHTTP)
	server.Start()
	h := vendorHost{m, server.URL}
	m.Sh(h.script("../testdata/vendor.sh"))
	key, _ := m.SignedRepo("/srv/vendor/apt")
	m.Write("/srv/vendor/key.asc", key)
	m.Sh("cd /srv/vendor; cp key.asc source/etc/apt/keyrings/monitor.asc; dpkg-deb -Znone --build source monitor-repo.deb")
	m.Repo(machine.Package{Name: "unrelated", Files: map[string]string{"/usr/share/unrelated/file": "1"}}, machine.Package{Name: "prerequisite"})
	return h
}

// script reads a file of the tests' data, with the server's address in place of @VENDOR@.
func (h vendorHost) script(file string) string {
	h.T.Helper()
	text, err := os.ReadFile(file)
	h.Check(err)
	return strings.ReplaceAll(string(text), "@VENDOR@", h.url)
}

// headers returns the values of a script's lines "# name: value". testdata/installers/README.md lists the names.
func headers(script, name string) (values []string) {
	for line := range strings.Lines(script) {
		if value, ok := strings.CutPrefix(line, "# "+name+": "); ok {
			values = append(values, strings.TrimSpace(value))
		}
	}
	return values
}

// eachScript runs a test for each script of a directory, on hosts that share the scripts out. Scripts that say "# slow: why" run
// only with all installers.
func eachScript(t *testing.T, dir string, hosts int, test func(t *testing.T, h vendorHost, script string)) {
	files, err := filepath.Glob(dir + "/*.sh")
	if err != nil || len(files) == 0 {
		t.Fatalf("%s has no scripts: %v", dir, err)
	}
	if !machine.WithAllInstallers {
		hosts, files = 1, slices.DeleteFunc(files, func(file string) bool {
			return headers(vendorHost{Machine: &machine.Machine{T: t}}.script(file), "slow") != nil
		})
	}
	for n := range hosts {
		t.Run(fmt.Sprint("host", n+1), func(t *testing.T) {
			t.Parallel()
			h := bootWithVendor(t)
			for i := n; i < len(files); i += hosts {
				t.Run(strings.TrimSuffix(filepath.Base(files[i]), ".sh"), func(t *testing.T) {
					own := *h.Machine
					own.T = t
					defer own.Sh("rm -rf /var/lib/golem /root/site")
					test(t, vendorHost{&own, h.url}, h.script(files[i]))
				})
			}
		})
	}
}

// TestInstallersWorkAndAreUndone pipes each script into golem try at a terminal. The program works, and destroy restores the host
// but for what its plan names: at once, and again after an unrelated installation.
func TestInstallersWorkAndAreUndone(t *testing.T) {
	t.Parallel()
	eachScript(t, "../testdata/installers", 4, func(t *testing.T, h vendorHost, script string) {
		h.Write("/srv/vendor/install.sh", script)
		h.each(script, "before")
		found := h.Print()
		h.install(t, script)
		h.uninstall(t, script)
		h.Same("after destroy", found)
		if headers(script, "once") != nil {
			return
		}

		found = h.Print()
		h.install(t, script)
		h.Sh("apt-get install -y -qq unrelated")
		h.uninstall(t, script)
		h.Has("unrelated=1.0")
		h.Sh("dpkg --purge unrelated")
		h.SameButTimes("after destroy, with another installation in between", found)
	})
}

// each runs the shell lines of one header of a script.
func (h vendorHost) each(script, header string) {
	h.T.Helper()
	for _, line := range headers(script, header) {
		h.Must("bash", "-ec", line)
	}
}

func (h vendorHost) install(t *testing.T, script string) {
	t.Helper()
	try := "golem try --name app " + strings.Join(headers(script, "flags"), " ") + " -- "
	line := "curl -fsSL " + h.url + "/install.sh | " + try + cmp.Or(strings.Join(headers(script, "shell"), ""), "sh")
	if command := headers(script, "command"); command != nil {
		line = try + command[0]
	}
	cmd, term := atTerminal(h.Machine, t, line+"; code=$?; echo golem has ended; exit $code")
	for _, exchange := range append(headers(script, "asks"), harness.Prompt+" => yes") {
		question, answer, _ := strings.Cut(exchange, " => ")
		for shown := ""; !strings.Contains(shown, question); shown = term.Shown() {
			if strings.Contains(shown, "golem has ended") {
				t.Fatalf("nobody asked %q:\n%s", question, shown)
			}
			grown := len(shown)
			h.Until("the terminal shows more", func() bool { return len(term.Shown()) > grown })
		}
		term.TypeIn(answer + "\n")
	}
	err := cmd.Wait()
	shown := term.Ended()
	if t.Log(shown); err != nil {
		t.Fatalf("golem try: %v", err)
	}
	harness.SaysAll(t, shown, headers(script, "shows")...)
	if len(headers(script, "works")) == 0 {
		t.Error("the script does not say how to see that its program works")
	}
	h.each(script, "works")
	dpkgIsClean(h.Machine)
}

func (h vendorHost) uninstall(t *testing.T, script string) {
	t.Helper()
	said := h.Untry("app")
	t.Log(said)
	plan, _, _ := strings.Cut(said, "Plan:")
	harness.SaysAll(t, plan, headers(script, "stays")...)
	h.each(script, "tidy")
	dpkgIsClean(h.Machine)
}

// TestTryOnTheSecondDay runs scripts that use golem try and captured commands, and check the results themselves. Each ends with
// the host as it found it.
func TestTryOnTheSecondDay(t *testing.T) {
	t.Parallel()
	eachScript(t, "../testdata/second-day", 2, func(t *testing.T, h vendorHost, script string) {
		found := h.Print()
		a := h.Run("bash", "-c", "exec 2>&1\n"+h.script("../testdata/second-day/helpers.bash")+script)
		if t.Log(a.Stdout); a.Code != 0 {
			t.Fatalf("the script exits with %d", a.Code)
		}
		h.SameButTimes("after the script", found)
	})
}
