package fleet

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"
	"unicode"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// A Host is one that --on names.
type Host struct {
	Name   string          // for people, and unique among the hosts of a command
	Member *scrolls.Member // nil: the inventory does not have it
	Sudo   bool
	address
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

// sshArgs are the arguments of ssh that name the host.
func (a address) sshArgs() []string {
	var args []string
	if a.port != "" {
		args = append(args, "-p", a.port)
	}
	if a.user != "" {
		args = append(args, "-l", a.user)
	}
	return append(args, "--", a.host)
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
			return []*Host{{Name: a.host, address: a}}, nil
		}
	}
	hosts := make([]*Host, len(members))
	for i, m := range members {
		a, err := parseAddress(m.Address)
		if err != nil {
			return nil, fmt.Errorf("read inventory %s: host %s: %w", inventory.Path, m.Name, err)
		}
		hosts[i] = &Host{Name: m.Name, Member: m, Sudo: m.Sudo, address: a}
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

// inventoryTime limits ansible-inventory, which may ask a cloud.
const inventoryTime = 5 * time.Minute

// ReadInventory reads an inventory: one in HCL itself, and any other through ansible-inventory.
func ReadInventory(ctx context.Context, path string) (*scrolls.Inventory, error) {
	if strings.HasSuffix(path, ".hcl") {
		return scrolls.ReadInventory(path, func(text string) error {
			_, err := parseAddress(text)
			return err
		})
	}
	if _, err := os.Stat(path); err != nil {
		return nil, fmt.Errorf("read inventory %s: %w", path, errors.Unwrap(err))
	}
	limited, cancel := context.WithTimeout(ctx, inventoryTime)
	defer cancel()
	cmd := exec.CommandContext(limited, "ansible-inventory", "--inventory="+path, "--list")
	// Ansible only warns of a file that it cannot read, and lists no hosts. It refuses to start without UTF-8.
	cmd.Env = append(os.Environ(), "ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED=true", "ANSIBLE_NOCOLOR=true")
	if locale := strings.ToUpper(cmp.Or(os.Getenv("LC_ALL"), os.Getenv("LC_CTYPE"), os.Getenv("LANG"))); !strings.Contains(locale, "UTF") {
		cmd.Env = append(cmd.Env, "LC_ALL=C.UTF-8")
	}
	var said bytes.Buffer
	cmd.Stderr, cmd.WaitDelay = &said, time.Second
	list, err := cmd.Output()
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case errors.Is(err, exec.ErrNotFound):
		return nil, port.WithHint(fmt.Sprintf("read inventory %s: it does not end in .hcl, and ansible-inventory is not installed", path),
			"install ansible-core, or list the hosts in "+scrolls.InventoryFile)
	case err != nil:
		return nil, fmt.Errorf("read inventory %s: ansible-inventory: %s", path, cmp.Or(lastWords(said.String()), err.Error()))
	}
	return scrolls.AnsibleInventory(path, list)
}

// lastWords returns the last lines that a program printed, as one.
func lastWords(text string) string {
	const most = 3
	lines := slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return strings.TrimSpace(line) == "" })
	lines = lines[max(len(lines)-most, 0):]
	for i := range lines {
		lines[i] = strings.TrimSuffix(strings.TrimSpace(lines[i]), ".")
	}
	return strings.Join(lines, "; ")
}
