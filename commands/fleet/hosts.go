package fleet

import (
	"fmt"
	"net"
	"path"
	"slices"
	"strings"

	"golem/commands/fleet/hostlist"
	"golem/commands/fleet/rollout"
	"golem/internal/lists"
	"golem/internal/phrases"
	"golem/scrolls"
)

// A Host is a remote host that --on selects.
type Host struct {
	Name           string          // display name, unique within one command
	InventoryEntry *scrolls.Member // the inventory entry, or nil
	Sudo           bool
	// Scrolls has the scrolls of this command, in the inventory's order. It is empty if the command line names the scroll, or
	// if no "scrolls" of the inventory has a say.
	Scrolls []Scroll
	// List is nil unless the command plans or applies scrolls that the inventory gives the host.
	List *hostlist.List
	// SuggestedName is a "did you mean" suggestion for Name: a similar inventory host or @GROUP, or "".
	SuggestedName string
	// IsImplicitLocal is true if the host is an Ansible inventory's local machine, selected by a group or pattern.
	IsImplicitLocal bool
	// SkipsHooks is true for --no-hooks.
	SkipsHooks bool
	// Exec, if set, replaces ssh. It is the start of a command line that runs a program in a local container.
	Exec []string

	address
	sshOptions    []string // from an Ansible inventory
	overridesUser bool     // --on names a different user than the inventory
}

// A Scroll is one of a host's scrolls in the inventory.
type Scroll struct {
	Path string
	Name string // "" if the scroll has a mistake that hides its name
}

func (h *Host) hasListedScrolls() bool {
	return h.InventoryEntry != nil && len(h.InventoryEntry.ListedScrolls) > 0
}

func (h *Host) member() rollout.Member {
	if h.InventoryEntry == nil {
		return rollout.Member{}
	}
	return rollout.Member{Groups: h.InventoryEntry.Groups, Needs: h.InventoryEntry.Rollout.Needs}
}

// sshArgs returns the ssh arguments that select the host. Extra arguments are placed after the host's own options.
func (h *Host) sshArgs(more ...string) []string {
	var args []string
	if h.port != "" {
		args = append(args, "-p", h.port)
	}
	if h.user != "" {
		args = append(args, "-l", h.user)
	}
	return slices.Concat(args, h.sshOptions, more, []string{"--", h.host})
}

// SelectHosts resolves the values of --on to hosts, in order and without duplicates. inventory may be nil. Regardless
// of position, "!X" removes the hosts of X from the selection, and "&X" restricts the selection to them. If --on
// consists of such filters alone, they apply to @all.
func SelectHosts(on []string, inventory *scrolls.Inventory, sudo bool) ([]*Host, error) {
	var wanted, required, unwanted []string
	for word := range strings.SplitSeq(strings.Join(on, ","), ",") {
		if rest, excludes := strings.CutPrefix(word, "!"); excludes {
			unwanted = append(unwanted, rest)
		} else if rest, intersects := strings.CutPrefix(word, "&"); intersects {
			required = append(required, rest)
		} else {
			wanted = append(wanted, word)
		}
	}
	if len(wanted) == 0 {
		wanted = []string{"@all"}
	}
	var hosts []*Host
	for _, word := range wanted {
		named, err := resolveHosts(word, inventory)
		if err != nil {
			return nil, err
		}
		for _, h := range named {
			if !slices.ContainsFunc(hosts, h.equal) {
				h.Sudo = h.Sudo || sudo
				hosts = append(hosts, h)
			}
		}
	}
	hosts, err := intersectHosts(hosts, required, inventory)
	if err != nil {
		return nil, err
	}
	hosts, err = excludeHosts(hosts, unwanted, inventory)
	disambiguateNames(hosts)
	return hosts, err
}

func (h *Host) equal(other *Host) bool {
	return h.InventoryEntry == other.InventoryEntry && h.address == other.address
}

// overlaps reports whether two hosts are equal, or are different logins to one host of the inventory.
func (h *Host) overlaps(other *Host) bool {
	return h.equal(other) || (h.InventoryEntry != nil && h.InventoryEntry == other.InventoryEntry)
}

// intersectHosts keeps the hosts that match every "&" filter of --on, given in words. An empty result is an error.
func intersectHosts(hosts []*Host, words []string, inventory *scrolls.Inventory) ([]*Host, error) {
	for _, word := range words {
		named, err := resolveHosts(word, inventory)
		if err != nil {
			return nil, err
		}
		hosts = slices.DeleteFunc(hosts, func(h *Host) bool { return !slices.ContainsFunc(named, h.overlaps) })
		if len(hosts) == 0 {
			hint := "& keeps only the hosts that the other words name, too"
			if named[0].SuggestedName != "" {
				hint = "did you mean &" + named[0].SuggestedName + "?"
			}
			return nil, phrases.WithHint(fmt.Sprintf("--on &%s: no host is left", word), hint)
		}
	}
	return hosts, nil
}

// excludeHosts removes the hosts that match any "!" filter of --on, given in words. An unknown name is an error;
// otherwise a typo would let golem change the host that the user meant to exclude.
func excludeHosts(hosts []*Host, words []string, inventory *scrolls.Inventory) ([]*Host, error) {
	left := slices.Clone(hosts)
	for _, word := range words {
		named, err := resolveHosts(word, inventory)
		if err != nil {
			return nil, err
		}
		for _, h := range named {
			if h.InventoryEntry == nil && !slices.ContainsFunc(hosts, h.equal) {
				hint := "name a host of the inventory, or one as --on has it"
				if h.SuggestedName != "" {
					hint = "did you mean !" + h.SuggestedName + "?"
				}
				return nil, phrases.WithHint(fmt.Sprintf("--on !%s: there is no such host to leave out", h.Name), hint)
			}
			left = slices.DeleteFunc(left, h.overlaps)
		}
	}
	if len(left) == 0 {
		return nil, phrases.WithHint("--on: no host is left", "remove a word that begins with !")
	}
	return left, nil
}

// resolveHosts returns the hosts that one word of --on selects: a group, a name, a pattern or an address.
func resolveHosts(word string, inventory *scrolls.Inventory) ([]*Host, error) {
	var members []*scrolls.Member
	var login string
	var err error
	group, isGroup := strings.CutPrefix(word, "@")
	isPattern := strings.ContainsAny(word, "*?") && !strings.ContainsAny(word, "@/")
	switch m := inventory.Member(word); {
	case isGroup:
		members, err = groupMembers(group, inventory)
	case m != nil:
		members = append(members, m)
	case isPattern:
		members, err = membersMatching(word, inventory)
	default:
		a, err := parseAddress(word)
		if err != nil {
			return nil, fmt.Errorf("--on: %w", err)
		}
		// Use the inventory host with this address, if any: the scroll may depend on its groups and variables.
		members = membersWithAddress(a, inventory)
		if m := inventory.Member(a.host); len(members) != 1 && m != nil && isUserOverride(a) {
			members, login = []*scrolls.Member{m}, a.user
		}
		if len(members) != 1 {
			return []*Host{{Name: a.host, SuggestedName: suggestMember(a.host, inventory), address: a}}, nil
		}
	}
	if err != nil {
		return nil, err
	}
	hosts := make([]*Host, len(members))
	for i, m := range members {
		h, err := hostFromMember(m)
		if err != nil {
			return nil, fmt.Errorf("read inventory %s: host %s: %w", inventory.Path, m.Name, err)
		}
		if login != "" && login != h.user {
			h.user, h.overridesUser = login, true
		}
		h.IsImplicitLocal = m.IsLocal && (isGroup || isPattern)
		hosts[i] = h
	}
	return hosts, nil
}

// isUserOverride reports whether the address has the form USER@NAME, meaning another login to the inventory host NAME.
// An address with a port does not count, because the port may lead to a different machine.
func isUserOverride(a address) bool { return a.user != "" && a.port == "" }

func membersMatching(pattern string, inventory *scrolls.Inventory) ([]*scrolls.Member, error) {
	if inventory == nil {
		return nil, noInventoryError(pattern)
	}
	if _, err := path.Match(pattern, ""); err != nil {
		return nil, phrases.WrapWithHint(fmt.Errorf("--on %s: %w", pattern, err), "* stands for any letters, ? for one, and [1-3] for one of these")
	}
	members := slices.DeleteFunc(slices.Clone(inventory.Hosts), func(m *scrolls.Member) bool {
		matches, _ := path.Match(pattern, m.Name) // the pattern was validated above
		return !matches
	})
	if len(members) == 0 {
		return nil, phrases.WithHint(fmt.Sprintf("--on %s: %s has no host of such a name", pattern, inventory.Path), "@GROUP names the hosts of a group")
	}
	return members, nil
}

// NoInventoryHint says how to begin an inventory.
const NoInventoryHint = "list the hosts in " + scrolls.InventoryFile + ", or name another file with --inventory. A host looks like this:\n" + exampleHost

const exampleHost = `host "web1" {
  address = "ssh://root@web1.example"
  groups  = ["web"]
}`

func noInventoryError(word string) error {
	return phrases.WithHint(fmt.Sprintf("--on %s: there is no inventory", word), NoInventoryHint)
}

func groupMembers(group string, inventory *scrolls.Inventory) ([]*scrolls.Member, error) {
	if inventory == nil {
		return nil, noInventoryError("@" + group)
	}
	if group != "all" && !slices.Contains(inventory.Groups, group) {
		hint := "it has @" + strings.Join(lists.AppendMissing([]string{"all"}, inventory.Groups), ", @")
		if like := scrolls.Likeliest(group, inventory.Groups); like != "" {
			hint = "did you mean @" + like + "?"
		}
		return nil, phrases.WithHint(fmt.Sprintf("--on @%s: %s has no such group", group, inventory.Path), hint)
	}
	members := slices.DeleteFunc(slices.Clone(inventory.Hosts), func(m *scrolls.Member) bool {
		return group != "all" && !slices.Contains(m.Groups, group)
	})
	if len(members) == 0 {
		return nil, fmt.Errorf("--on @%s: %s has no host in that group", group, inventory.Path)
	}
	return members, nil
}

// suggestMember returns the inventory's host or group that is most similar to word, or "".
func suggestMember(word string, inventory *scrolls.Inventory) string {
	if inventory == nil {
		return ""
	}
	if word == "all" || slices.Contains(inventory.Groups, word) {
		return "@" + word
	}
	names := convertEach(inventory.Hosts, func(m *scrolls.Member) string { return m.Name })
	return scrolls.Likeliest(word, names)
}

func membersWithAddress(a address, inventory *scrolls.Inventory) []*scrolls.Member {
	if inventory == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(inventory.Hosts), func(m *scrolls.Member) bool {
		own, err := parseAddress(m.Address)
		return err != nil || own != a
	})
}

// disambiguateNames makes duplicate display names unique by adding the port, then the user, and then "ssh://".
func disambiguateNames(hosts []*Host) {
	for _, longer := range []func(*Host) string{
		func(h *Host) string {
			if h.port == "" || h.overridesUser {
				return h.Name
			}
			return net.JoinHostPort(h.host, h.port)
		},
		func(h *Host) string { return strings.TrimPrefix(h.user+"@"+h.Name, "@") },
		func(h *Host) string { return "ssh://" + h.Name },
	} {
		count := map[string]int{}
		for _, h := range hosts {
			count[h.Name]++
		}
		for _, h := range hosts {
			if count[h.Name] > 1 && (h.InventoryEntry == nil || h.overridesUser) {
				h.Name = longer(h)
			}
		}
	}
}
