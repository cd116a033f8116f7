package capture

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// installersRecipe is what the tree of hosts with real installers has beside that of all hosts. Whoever changes how the
// tree is made raises its version.
var installersRecipe = struct {
	version  string
	packages []string
	sources  string // three of Debian's source packages, built; and what npm and pip are to install
}{
	version:  "1",
	packages: []string{"gcc", "libc6-dev", "make", "xz-utils", "bzip2", "python3-pip", "python3-setuptools", "python3-wheel", "npm", "node-which"},
	sources: `set -e
cd /usr/src
apt-get source --download-only hello tree zlib
rm -f *.asc
for name in hello tree zlib; do
	mkdir $name
	tar -xf ${name}_*.orig.tar.* --strip-components=1 --no-same-owner -C $name
done
(cd hello && ./configure --quiet && make --silent)
make --silent -C tree
(cd zlib && ./configure && make --silent)

mkdir -p greet/node_modules salute/salute
cp -r /usr/share/nodejs/which /usr/share/nodejs/isexe greet/node_modules
cat >greet/package.json <<'X'
{
  "name": "greet", "version": "1.2.3", "bin": {"greet": "greet.js"}, "files": ["greet.js"],
  "dependencies": {"which": "*", "isexe": "*"}, "bundleDependencies": ["which", "isexe"],
  "scripts": {"postinstall": "node -e \"require('fs').writeFileSync('made', 'by a script')\""}
}
X
printf '#!/usr/bin/env node\nconsole.log(require("which").sync("sh"))\n' >greet/greet.js
(cd greet && npm pack --offline --pack-destination=/usr/src)
rm -r /root/.npm

printf 'def main():\n    print("Hail")\n' >salute/salute/__init__.py
cat >salute/setup.py <<'X'
from setuptools import setup
setup(name="salute", version="0.1", packages=["salute"], entry_points={"console_scripts": ["salute = salute:main"]})
X
`,
}

// installersTree is the tree that hosts with real installers are layers over.
var installersTree = sync.OnceValues(func() (string, error) {
	return machine.CachedOver("installers", func(base, tree string) error {
		return machine.TreeOver(base, tree, func(root, mirror string) error {
			in, release := machine.InTree(root), " "+mirror+" "+machine.Suite+" main\n"
			return machine.WithSources(root, "deb"+release+"deb-src"+release, func() error {
				if err := in(append([]string{"apt-get", "install", "--yes", "--no-install-recommends"}, installersRecipe.packages...)...); err != nil {
					return err
				}
				return in("sh", "-c", installersRecipe.sources)
			})
		})
	}, installersRecipe)
})

// realInstallers are commands as people type them, in their order.
var realInstallers = []struct{ name, command, works string }{
	{"hello", "make -C /usr/src/hello install", "hello --version"},
	{"tree", "make -C /usr/src/tree install", "tree --version"},
	{"zlib", "make -C /usr/src/zlib install", "ldconfig -p | grep /usr/local/lib/libz.so.1"},
	{"npm", "npm install --global --offline /usr/src/greet-1.2.3.tgz", "greet"},
	{"pip", "PIP_BREAK_SYSTEM_PACKAGES=1 pip install --no-index --no-build-isolation /usr/src/salute", "salute"},
}

// hasTimes matches what has times in its name or its bytes, so that no two runs make the same.
var hasTimes = regexp.MustCompile(`^"/root/\.npm/(_logs|_cacache)/|__pycache__/`)

// TestRealInstallersAreCapturedExactly has programs that people install by hand go both ways: captured by golem, and
// run directly. The host is the same. In between, destroy gives it back as it was.
func TestRealInstallersAreCapturedExactly(t *testing.T) {
	steady.Programs.Only(t, "it builds and installs real programs")
	t.Parallel()
	machine.Need(t)
	tree, err := installersTree()
	if err != nil {
		t.Fatalf("no tree with installers: %v", err)
	}
	m := machine.BootOver(t, tree)
	found := m.Print()
	installed := func() []string {
		t.Helper()
		for _, i := range realInstallers {
			m.Sh(i.works)
		}
		var lines []string
		for _, line := range machine.WithoutTimes(m.Print()) {
			if hasTimes.MatchString(line) {
				continue
			}
			lines = append(lines, line)
		}
		return lines
	}

	var scroll strings.Builder
	for _, i := range realInstallers {
		fmt.Fprintf(&scroll, "command %q {\n  run     = [\"sh\", \"-c\", %q]\n  capture = true\n}\n", i.name, i.command)
	}
	m.Declare(scroll.String())
	m.Apply()
	captured := installed()
	m.Settled()
	m.Destroy()
	m.Same("after destroy", found)

	for _, i := range realInstallers {
		m.Sh(i.command)
	}
	if diff := harness.Difference(captured, installed()); diff != "" {
		t.Errorf("captured and run directly, it is not the same:\n%s", diff)
	}
}
