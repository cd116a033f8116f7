package capture

import (
	"context"
	"maps"
	"os"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/mountinfo"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
)

// A Kernel is a snapshot of kernel state that a command on the real host can change, and that golem cannot undo. Its keys
// are the packet filter, the hostname, each mount point, and each sysctl that the command set. The value "" means an
// empty filter or a missing mount.
type Kernel map[string]string

const (
	packetFilter = "the packet filter"
	runningName  = "the running hostname"
	// aParameter is the prefix of a kernel parameter's key. The parameter's path follows.
	aParameter = "parameter "
)

// passingMounts lists the directories where logins, services and container engines constantly add and remove mounts.
var passingMounts = []string{
	"/run/user", "/run/credentials", "/run/netns", "/run/docker", "/run/containerd", "/run/containers", "/var/lib/docker",
	"/var/lib/containers", "/proc/sys/fs/binfmt_misc",
}

// readKernel takes a snapshot of the kernel's state. It omits the packet filter if no installed program can list the rules.
func readKernel(ctx context.Context, h *host.Host) (Kernel, error) {
	k := Kernel{}
	if h.Exec != nil {
		return k, nil
	}
	table, err := os.ReadFile(mountinfo.Path)
	if err != nil {
		return nil, host.Wrap(err, "read", mountinfo.Path)
	}
	for _, m := range mountinfo.Parse(string(table)) {
		if !changeset.Within(m.At, passingMounts...) {
			k[host.Quoted(m.At)] = port.HashText(strings.Join(slices.Concat([]string{m.Type, m.Source, m.Root}, m.Options, m.SuperOptions), " "))
		}
	}
	if k[runningName], err = os.Hostname(); err != nil {
		return nil, host.Wrap(err, "read", runningName)
	}
	if rules, listed := filterRules(ctx, h); rules != "" {
		k[packetFilter] = port.HashText(rules)
	} else if listed {
		k[packetFilter] = ""
	}
	return k, ctx.Err()
}

// filterRules returns the rules of the packet filter without their counters, and whether any program could list them.
func filterRules(ctx context.Context, h *host.Host) (rules string, listed bool) {
	said, err := h.Query(ctx, host.QueryTimeout, "nft", "--stateless", "list", "ruleset")
	savers := []string{"iptables-legacy-save", "ip6tables-legacy-save"} // nft does not see their tables
	if listed = err == nil; listed {
		rules = string(said.Stdout)
	} else {
		savers = append(savers, "iptables-nft-save", "ip6tables-nft-save")
	}
	for _, saver := range savers {
		if said, err := h.Query(ctx, host.QueryTimeout, saver); err == nil {
			rules, listed = rules+savedRules(string(said.Stdout)), true
		}
	}
	return rules, listed
}

// savedRules returns the rules in the output of iptables-save, and the policies that drop packets.
func savedRules(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		if chain, _, drops := strings.Cut(line, " DROP ["); drops && line[0] == ':' {
			b.WriteString(chain + "\n")
		} else if line[0] == '-' {
			b.WriteString(line)
		}
	}
	return b.String()
}

// changedIn compares k with a later snapshot, and returns the old value of each key that changed.
func (k Kernel) changedIn(now Kernel) Kernel {
	changed := Kernel{}
	for _, side := range []Kernel{k, now} {
		for name := range side {
			if k[name] != now[name] {
				changed[name] = k[name]
			}
		}
	}
	return changed
}

// addParameters adds the kernel parameters whose value has changed. sums maps each parameter's path to its original
// value's hash.
func (k Kernel) addParameters(sums map[string]string) {
	for file, original := range sums {
		if sum, ok := watch.ParameterSum(file); ok && sum != original {
			k[aParameter+file] = original
		}
	}
}

// Then combines the kernel values saved before two consecutive runs of a command. If both have a key, k's older value wins.
func (k Kernel) Then(later Kernel) Kernel {
	all := Kernel{}
	maps.Copy(all, later)
	maps.Copy(all, k)
	return all
}

// Names returns a readable description of each key, like "the mount at /mnt".
func (k Kernel) Names() []string {
	var names []string
	for _, name := range slices.Sorted(maps.Keys(k)) {
		if file, is := strings.CutPrefix(name, aParameter+watch.ParameterDir+"/"); is {
			name = "the kernel parameter " + host.Quoted(strings.NewReplacer("/", ".", ".", "/").Replace(file))
		} else if name != packetFilter && name != runningName {
			name = "the mount at " + name
		}
		names = append(names, name)
	}
	return names
}

// Differing returns the entries of k that differ from the kernel's current state. A packet filter that can no longer be
// listed counts as different.
func (k Kernel) Differing(ctx context.Context, h *host.Host) (Kernel, error) {
	if len(k) == 0 {
		return k, nil
	}
	now, err := readKernel(ctx, h)
	left := maps.Clone(k)
	maps.DeleteFunc(left, func(name, original string) bool {
		if file, is := strings.CutPrefix(name, aParameter); is {
			sum, exists := watch.ParameterSum(file)
			return !exists || sum == original
		}
		state, known := now[name]
		return state == original && (known || name != packetFilter)
	})
	return left, err
}
