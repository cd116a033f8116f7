package machine

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"
)

var nodeTree = sync.OnceValues(func() (string, error) {
	return treeWithPackages("node", BaseTree, "git curl nginx nodejs npm node-express", "nginx")
})

var languagesTree = sync.OnceValues(func() (string, error) {
	return treeWithPackages("languages", nodeTree, "php-fpm php-mysql wordpress mariadb-server puma composer unzip bundler ruby-dev build-essential", "mariadb")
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

// BootLanguages is BootNode with PHP-FPM, WordPress, MariaDB, puma, Composer and Bundler, too.
func BootLanguages(t testing.TB) *Machine {
	t.Helper()
	return bootForServers(t, languagesTree, nil)
}
