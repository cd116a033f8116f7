package fleet

import (
	"fmt"
	"net"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// A Host is one that --on names.
type Host struct {
	Name   string          // for people, and unique among the hosts of a command
	Member *scrolls.Member // nil: the inventory does not have it
	Sudo   bool
	// Meant is the inventory's host or @GROUP that Name may be a misspelling of; "" for none.
	Meant string
	// PassedOver says that a group or a pattern named the controlling machine of an inventory of Ansible.
	PassedOver bool

	address
	options    []string // for ssh, from an inventory of Ansible
	otherLogin bool     // the user is not the inventory's
}

// sshArgs are the arguments of ssh that name the host. more are flags that win over its own.
func (h *Host) sshArgs(more ...string) []string {
	var args []string
	if h.port != "" {
		args = append(args, "-p", h.port)
	}
	if h.user != "" {
		args = append(args, "-l", h.user)
	}
	return slices.Concat(args, h.options, more, []string{"--", h.host})
}

// Select returns the hosts that the values of --on name, in their order and each once. inventory may be nil.
// A word after "!" leaves hosts out, wherever it stands; with only such words, they are left out of @all.
func Select(on []string, inventory *scrolls.Inventory, sudo bool) ([]*Host, error) {
	var wanted, unwanted []string
	for word := range strings.SplitSeq(strings.Join(on, ","), ",") {
		if rest, excludes := strings.CutPrefix(word, "!"); excludes {
			unwanted = append(unwanted, rest)
		} else {
			wanted = append(wanted, word)
		}
	}
	if len(wanted) == 0 {
		wanted = []string{"@all"}
	}
	var hosts []*Host
	for _, word := range wanted {
		named, err := hostsNamed(word, inventory)
		if err != nil {
			return nil, err
		}
		for _, h := range named {
			if !slices.ContainsFunc(hosts, h.same) {
				h.Sudo = h.Sudo || sudo
				hosts = append(hosts, h)
			}
		}
	}
	hosts, err := without(hosts, unwanted, inventory)
	nameApart(hosts)
	return hosts, err
}

func (h *Host) same(other *Host) bool { return h.Member == other.Member && h.address == other.address }

// without removes the hosts that some words name. A word that names no known host is refused: after a typing mistake, the host
// that was to be spared would be changed.
func without(hosts []*Host, words []string, inventory *scrolls.Inventory) ([]*Host, error) {
	left := slices.Clone(hosts)
	for _, word := range words {
		named, err := hostsNamed(word, inventory)
		if err != nil {
			return nil, err
		}
		for _, h := range named {
			if h.Member == nil && !slices.ContainsFunc(hosts, h.same) {
				hint := "name a host of the inventory, or one as --on has it"
				if h.Meant != "" {
					hint = "did you mean !" + h.Meant + "?"
				}
				return nil, port.WithHint(fmt.Sprintf("--on !%s: there is no such host to leave out", h.Name), hint)
			}
			left = slices.DeleteFunc(left, func(other *Host) bool { return h.same(other) || (h.Member != nil && h.Member == other.Member) })
		}
	}
	if len(left) == 0 {
		return nil, port.WithHint("--on: no host is left", "remove a word that begins with !")
	}
	return left, nil
}

// hostsNamed returns the hosts of one word.
func hostsNamed(word string, inventory *scrolls.Inventory) ([]*Host, error) {
	var members []*scrolls.Member
	var login string
	var err error
	group, isGroup := strings.CutPrefix(word, "@")
	isPattern := strings.ContainsAny(word, "*?") && !strings.ContainsAny(word, "@/")
	switch m := inventory.Member(word); {
	case isGroup:
		members, err = membersOf(group, inventory)
	case m != nil:
		members = append(members, m)
	case isPattern:
		members, err = membersLike(word, inventory)
	default:
		a, err := parseAddress(word)
		if err != nil {
			return nil, fmt.Errorf("--on: %w", err)
		}
		// Without its groups and variables, a host of the inventory would lose what they declare.
		members = membersAt(a, inventory)
		if m := inventory.Member(a.host); len(members) != 1 && m != nil && isOtherLogin(a) {
			members, login = []*scrolls.Member{m}, a.user
		}
		if len(members) != 1 {
			return []*Host{{Name: a.host, Meant: likeliestMember(a.host, inventory), address: a}}, nil
		}
	}
	if err != nil {
		return nil, err
	}
	hosts := make([]*Host, len(members))
	for i, m := range members {
		h, err := hostOf(m)
		if err != nil {
			return nil, fmt.Errorf("read inventory %s: host %s: %w", inventory.Path, m.Name, err)
		}
		if login != "" && login != h.user {
			h.user, h.otherLogin = login, true
		}
		h.PassedOver = m.IsLocal && (isGroup || isPattern)
		hosts[i] = h
	}
	return hosts, nil
}

// isOtherLogin reports whether an address is USER@NAME. With a port it may be another machine behind the same name.
func isOtherLogin(a address) bool { return a.user != "" && a.port == "" }

// membersLike lists the inventory's hosts whose names match a pattern.
func membersLike(pattern string, inventory *scrolls.Inventory) ([]*scrolls.Member, error) {
	if inventory == nil {
		return nil, noInventory(pattern)
	}
	if _, err := path.Match(pattern, ""); err != nil {
		return nil, port.WrapWithHint(fmt.Errorf("--on %s: %w", pattern, err), "* stands for any letters, ? for one, and [1-3] for one of these")
	}
	members := slices.DeleteFunc(slices.Clone(inventory.Hosts), func(m *scrolls.Member) bool {
		matches, _ := path.Match(pattern, m.Name) // it was checked
		return !matches
	})
	if len(members) == 0 {
		return nil, port.WithHint(fmt.Sprintf("--on %s: %s has no host of such a name", pattern, inventory.Path), "@GROUP names the hosts of a group")
	}
	return members, nil
}

func noInventory(word string) error {
	return port.WithHint(fmt.Sprintf("--on %s: there is no inventory", word),
		"list the hosts in "+scrolls.InventoryFile+", or name another file with --inventory")
}

func membersOf(group string, inventory *scrolls.Inventory) ([]*scrolls.Member, error) {
	if inventory == nil {
		return nil, noInventory("@" + group)
	}
	if group != "all" && !slices.Contains(inventory.Groups, group) {
		hint := "it has " + strings.Join(append([]string{"@all"}, inventory.Groups...), ", @")
		if like := scrolls.Likeliest(group, inventory.Groups); like != "" {
			hint = "did you mean @" + like + "?"
		}
		return nil, port.WithHint(fmt.Sprintf("--on @%s: %s has no such group", group, inventory.Path), hint)
	}
	members := slices.DeleteFunc(slices.Clone(inventory.Hosts), func(m *scrolls.Member) bool {
		return group != "all" && !slices.Contains(m.Groups, group)
	})
	if len(members) == 0 {
		return nil, fmt.Errorf("--on @%s: %s has no host in that group", group, inventory.Path)
	}
	return members, nil
}

// likeliestMember returns the name in the inventory that is most like a word; "" if none is.
func likeliestMember(word string, inventory *scrolls.Inventory) string {
	if inventory == nil {
		return ""
	}
	if word == "all" || slices.Contains(inventory.Groups, word) {
		return "@" + word
	}
	names := make([]string, len(inventory.Hosts))
	for i, m := range inventory.Hosts {
		names[i] = m.Name
	}
	return scrolls.Likeliest(word, names)
}

// membersAt lists the inventory's hosts that have an address.
func membersAt(a address, inventory *scrolls.Inventory) []*scrolls.Member {
	if inventory == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(inventory.Hosts), func(m *scrolls.Member) bool {
		own, err := parseAddress(m.Address)
		return err != nil || own != a
	})
}

// nameApart adds the port, and then the user, to names that several hosts have.
func nameApart(hosts []*Host) {
	for _, longer := range []func(*Host) string{
		func(h *Host) string {
			if h.port == "" || h.otherLogin {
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
			if count[h.Name] > 1 && (h.Member == nil || h.otherLogin) {
				h.Name = longer(h)
			}
		}
	}
}
