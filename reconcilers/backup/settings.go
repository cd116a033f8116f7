package backup

import (
	"cmp"
	"strings"
	"time"

	"golem/reconcilers/data/restic"
	"golem/reconcilers/host"
	"golem/reconcilers/host/shell"
	"golem/state"
)

// defaultStopLimit holds for the copies of the module that lack the input stop_limit.
const defaultStopLimit = 10 * time.Minute

// settings are the inputs of the module restic.
type settings struct {
	repository string // its address
	keyFile    string // golem's key for secrets, beside the journal
	schedule   string
	directory  string // the repository, if it is on this host
	ignore     []string
	exclude    []string
	keep       []string      // restic's --keep options
	stopLimit  time.Duration // 0 for none
}

// journal returns the path of golem's journal.
func (s settings) journal() string { return strings.TrimSuffix(s.keyFile, state.KeySuffix) }

func readSettings(h *host.Host, d *dirs) (settings, *restic.Client, error) {
	dir, err := readFolder(d.settings)
	if err != nil {
		return settings{}, nil, err
	}
	if !dir.has("settings") {
		return settings{}, nil, failf("This host has no backup. Apply a scroll with the module restic and its password: golem explain backup")
	}
	client := &restic.Client{Host: h, Repository: dir.text("repository"), PasswordFile: dir.pathOf("password"), CacheDir: d.cache}
	env, envErr := shell.Assignments(dir.files["env"])
	values, err := shell.Assignments(dir.files["settings"])
	if err := cmp.Or(envErr, err); err != nil {
		return settings{}, nil, failf("The settings in %s are damaged: %v. Run golem apply.", d.settings, err)
	}
	for name, words := range env {
		client.Env = append(client.Env, name+"="+strings.Join(words, ""))
	}
	if dir.has("ssh_key") {
		client.KeyFile = dir.pathOf("ssh_key")
	}
	if dir.has("known_hosts") {
		client.KnownHostsFile = dir.pathOf("known_hosts")
	}
	one := func(name string) string { return strings.Join(values[name], "") }
	client.Directory = one("directory")
	stopLimit, err := stopLimitIn(values)
	if err != nil {
		return settings{}, nil, failf("stop_limit in %s is no duration. Run golem apply.", dir.pathOf("settings"))
	}
	return settings{
		stopLimit: stopLimit, repository: client.Repository, keyFile: one("key_file"), schedule: one("schedule"), directory: client.Directory,
		ignore: values["ignore"], exclude: values["exclude"], keep: values["keep"],
	}, client, nil
}

// stopLimitIn returns 0 for stop_limit = null, which the module writes without a value.
func stopLimitIn(values map[string][]string) (time.Duration, error) {
	words, isSet := values["stop_limit"]
	if !isSet {
		return defaultStopLimit, nil
	}
	return time.ParseDuration(cmp.Or(strings.Join(words, ""), "0"))
}
