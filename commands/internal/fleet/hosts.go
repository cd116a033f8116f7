package fleet

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"unicode"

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

	address
	options []string // for ssh, from an inventory of Ansible
}

// An address is what ssh is told. The user's ssh configuration has all the rest.
type address struct{ user, host, port string }

// parseAddress reads ssh://[USER@]HOST[:PORT], or [USER@]HOST as ssh takes it.
func parseAddress(text string) (address, error) {
	wrong := fmt.Errorf("%q is no address, like web1, ssh://web1 or ssh://root@web1:2222", text)
	full := text
	switch {
	case strings.Contains(text, ":") && net.ParseIP(text) != nil:
		full = "ssh://[" + text + "]"
	case !strings.Contains(text, "://"):
		full = "ssh://" + text
	}
	u, err := url.Parse(full)
	if err != nil {
		if strings.Contains(text, "@") { // it may hold a password
			wrong = errors.New("the address is not like ssh://root@web1:2222")
		}
		return address{}, wrong
	}
	if _, secret := u.User.Password(); secret {
		return address{}, errors.New("an address takes no password: golem reaches hosts with the keys that ssh has")
	}
	a := address{u.User.Username(), u.Hostname(), u.Port()}
	if u.Scheme != "ssh" || a.host == "" || strings.Trim(u.Path, "/") != "" || u.RawQuery+u.Fragment != "" ||
		strings.HasPrefix(a.host, "-") || strings.ContainsFunc(a.user+a.host, unicode.IsControl) {
		return address{}, wrong
	}
	return a, nil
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
func Select(on []string, inventory *scrolls.Inventory, sudo bool) ([]*Host, error) {
	var hosts []*Host
	for _, value := range on {
		words := []string{value}
		if !strings.Contains(value, "://") {
			words = strings.Split(value, ",")
		}
		for _, word := range words {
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
	}
	nameApart(hosts)
	return hosts, nil
}

func (h *Host) same(other *Host) bool { return h.Member == other.Member && h.address == other.address }

// hostsNamed returns the hosts of one word.
func hostsNamed(word string, inventory *scrolls.Inventory) ([]*Host, error) {
	var members []*scrolls.Member
	if group, ok := strings.CutPrefix(word, "@"); ok {
		var err error
		if members, err = membersOf(group, inventory); err != nil {
			return nil, err
		}
	} else if m := inventory.Member(word); m != nil {
		members = append(members, m)
	} else {
		a, err := parseAddress(word)
		if err != nil {
			return nil, fmt.Errorf("--on: %w", err)
		}
		// Without its groups and variables, a host of the inventory would lose what they declare.
		if members = membersAt(a, inventory); len(members) != 1 {
			return []*Host{{Name: a.host, Meant: likeliestMember(a.host, inventory), address: a}}, nil
		}
	}
	hosts := make([]*Host, len(members))
	for i, m := range members {
		var err error
		if hosts[i], err = hostOf(m); err != nil {
			return nil, fmt.Errorf("read inventory %s: host %s: %w", inventory.Path, m.Name, err)
		}
	}
	return hosts, nil
}

func membersOf(group string, inventory *scrolls.Inventory) ([]*scrolls.Member, error) {
	if inventory == nil {
		return nil, port.WithHint(fmt.Sprintf("--on @%s: there is no inventory", group),
			"list the hosts in "+scrolls.InventoryFile+", or name another file with --inventory")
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
			if h.port == "" {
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
			if count[h.Name] > 1 && h.Member == nil {
				h.Name = longer(h)
			}
		}
	}
}
