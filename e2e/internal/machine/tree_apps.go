package machine

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

var nodeTree = sync.OnceValues(func() (string, error) {
	return treeWithPackages("node", BaseTree, "git curl nginx nodejs npm node-express", "nginx")
})

var languagesTree = sync.OnceValues(func() (string, error) {
	return treeWithPackages("languages", nodeTree, "php-fpm php-mysql wordpress mariadb-server puma composer unzip bundler ruby-dev build-essential", "mariadb")
})

var proxiedTree = sync.OnceValues(func() (string, error) {
	return treeWithPackages("proxied", nodeTree, "php-fpm haproxy", "haproxy")
})

// treeWithPackages returns a cached copy of a tree with more packages installed, and one of their units disabled.
func treeWithPackages(name string, parent func() (string, error), packages, unit string) (string, error) {
	base, err := parent()
	if err != nil {
		return "", err
	}
	script := "apt-get install --yes --no-install-recommends -o APT::Cache-HashTableSize=196613 " + packages + "\nsystemctl disable " + unit
	install := func(tree, mirror string) error {
		policy := filepath.Join(tree, "usr/sbin/policy-rc.d")
		if err := os.WriteFile(policy, []byte("#!/bin/sh\nexit 101\n"), 0o755); err != nil {
			return err
		}
		err := WithSources(tree, Source(mirror), func() error { return InTree(tree)("sh", "-ec", script) })
		return errors.Join(err, os.Remove(policy))
	}
	return CachedOver(name, func(_, tree string) error { return TreeOver(base, tree, install) }, filepath.Base(base), script)
}

// BootNode boots a host with git, nginx, Node, npm and Debian's Express.
func BootNode(t testing.TB) *Machine {
	t.Helper()
	return bootForServers(t, nodeTree, nil)
}

// BootProxied is BootNode with PHP-FPM and HAProxy, too.
func BootProxied(t testing.TB) *Machine {
	t.Helper()
	return bootForServers(t, proxiedTree, nil)
}

// BootLanguages is BootNode with PHP-FPM, WordPress, MariaDB, puma, Composer and Bundler, too.
func BootLanguages(t testing.TB) *Machine {
	t.Helper()
	return bootForServers(t, languagesTree, nil)
}

// AddNpmPackages lets npm ci work without a network in dir, which has a package.json. The npm of the machine that runs
// the tests fetches the packages once, and runs none of their scripts.
func (m *Machine) AddNpmPackages(dir string) {
	m.T.Helper()
	steady.NeedPrograms(m.T, "npm")
	manifest := m.Read(dir + "/package.json")
	fetched, err := CachedOver("npm", func(_, tree string) error {
		const script = `mkdir -p "$0"; cd "$0"; echo "$1" >package.json
npm install --cache cache --ignore-scripts --no-audit --omit-lockfile-registry-resolved=false; rm -r node_modules`
		return harness.Quiet(exec.Command("sh", "-ec", script, tree, manifest))
	}, manifest)
	if err != nil {
		steady.Missing(m.T, "no packages of npm: %v", err)
	}
	cache := "/var/cache/" + filepath.Base(fetched)
	m.CopyTree(fetched+"/cache", cache)
	m.Must("chmod", "-R", "a+rwX", cache)
	m.CopyIn(fetched+"/package-lock.json", dir+"/package-lock.json")
	m.Write(dir+"/.npmrc", "offline=true\naudit=false\ncache="+cache+"\n")
}
