package scrolls

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/internal/pattern"
)

// An ansibleGroup is one top-level entry in the output of ansible-inventory --list. The entry "_meta" holds the hosts'
// variables.
type ansibleGroup struct {
	Hosts    []any                     `json:"hosts"`
	Children []string                  `json:"children"`
	HostVars map[string]map[string]any `json:"hostvars"`
}

// AnsibleInventory builds an inventory from the output of ansible-inventory --list for path. The map defaults has the
// settings of ansible.cfg, by the names of the variables that override them, without "ansible_".
func AnsibleInventory(path string, list []byte, defaults map[string]string) (*Inventory, error) {
	var groups map[string]ansibleGroup
	dec := json.NewDecoder(bytes.NewReader(list))
	dec.UseNumber()
	if err := dec.Decode(&groups); err != nil {
		return nil, fmt.Errorf("read inventory %s: ansible-inventory printed no list of hosts: %w", path, err)
	}
	vars := groups["_meta"].HostVars
	delete(groups, "_meta")
	inv := &Inventory{Path: path, Digest: fmt.Sprintf("%x", sha256.Sum256(fmt.Append(slices.Clip(list), defaults))), spellings: ansibleSpellings{}}
	members, seen := map[string]*Member{}, map[string]bool{}
	var walk func(group string, above []string)
	walk = func(group string, above []string) {
		if slices.Contains(above, group) {
			return
		}
		if seen[group] = true; group != "all" && group != "ungrouped" {
			above = append(slices.Clone(above), group)
			inv.Groups = append(inv.Groups, group)
		}
		for _, host := range groups[group].Hosts {
			name := fmt.Sprint(ansibleValue(host))
			if members[name] == nil {
				members[name] = inv.ansibleMember(name, vars[name], defaults)
				inv.Hosts = append(inv.Hosts, members[name])
			}
			m := members[name]
			m.Groups = append(m.Groups, slices.DeleteFunc(slices.Clone(above), func(g string) bool { return slices.Contains(m.Groups, g) })...)
		}
		for _, child := range groups[group].Children {
			if child != "all" && child != group {
				walk(child, above)
			}
		}
	}
	for _, group := range append([]string{"all"}, slices.Sorted(maps.Keys(groups))...) {
		if !seen[group] {
			walk(group, nil)
		}
	}
	inv.Groups = slices.Compact(slices.Sorted(slices.Values(inv.Groups)))
	return inv, nil
}

// ansibleMember builds a host from its Ansible variables. Scrolls do not get the ansible_* variables, which may hold
// passwords.
func (inv *Inventory) ansibleMember(hostName string, vars map[string]any, defaults map[string]string) *Member {
	values := inv.ansibleVariables(vars) // must come first: setting strips the __ansible_unsafe wrappers from vars
	// setting takes the names of one setting. As in Ansible, a later name overrides an earlier one, and any overrides ansible.cfg.
	setting := func(names ...string) string {
		for _, name := range slices.Backward(names) {
			if value := vars["ansible_"+name]; value != nil {
				return expandNames(fmt.Sprint(ansibleValue(value)), hostName, vars, maxExpansions)
			}
		}
		return expandNames(defaults[names[0]], hostName, vars, maxExpansions)
	}
	// optional is like setting, but returns "" for a Jinja template that golem cannot expand, so that the user's ssh
	// configuration applies instead.
	optional := func(names ...string) string {
		if text := setting(names...); !strings.Contains(text, "{{") && !strings.Contains(text, "{%") {
			return text
		}
		return ""
	}
	host, user, port := cmp.Or(setting("host", "ssh_host"), hostName), setting("user", "ssh_user"), setting("port", "ssh_port")
	m := &Member{Name: hostName, Address: host, Sudo: ansibleBools[strings.ToLower(setting("become"))]}
	m.Unsupported, m.IsLocal = unsupportedConnection(setting, m.Sudo)
	if m.Unsupported != "" {
		if inConfig, _ := unsupportedConnection(func(names ...string) string { return defaults[names[0]] }, m.Sudo); inConfig == m.Unsupported {
			m.Unsupported += "; ansible.cfg sets that"
		}
	}
	m.HasBecomePassword = setting("become_password", "become_pass", "sudo_pass") != ""
	m.KeyFile = optional("private_key_file", "ssh_private_key_file")
	m.SSHOptions = strings.TrimSpace(optional("ssh_common_args") + " " + optional("ssh_extra_args"))
	switch {
	case port != "":
		host = net.JoinHostPort(host, port)
	case strings.Contains(host, ":"):
		host = "[" + host + "]"
	}
	if user != "" {
		host = user + "@" + host
	}
	if host != hostName {
		m.Address = "ssh://" + host
	}
	m.vars = []varSource{{values: values}}
	return m
}

// ansibleVariables converts a host's variables to inputs for a scroll.
func (inv *Inventory) ansibleVariables(vars map[string]any) map[string]*variableInput {
	values := map[string]*variableInput{}
	for name, value := range vars {
		if strings.HasPrefix(name, "ansible_") {
			continue
		}
		isTemplate := hasTemplate(value)
		value = ansibleValue(value)
		values[name] = &variableInput{value: toCty(value), source: inv.Path, spellings: inv.spellings}
		if !AllTexts(value, func(text string) bool { return text != "__ansible_vault" }) {
			values[name].whyUnusable = "ansible-vault encrypted it. Give it with --var-file instead, which takes a pipe and files that age encrypted."
		} else if isTemplate {
			values[name].whyUnusable = "it has a Jinja template, which golem does not expand. Write the value itself, give it with --var-file, " +
				"or mark it !unsafe if it is plain text."
		}
	}
	return values
}

// jinjaTemplate matches a Jinja expression, statement or comment.
var jinjaTemplate = pattern.Of(`(?s)\{\{.*\}\}|\{%.*%\}|\{#.*#\}`)

// hasTemplate reports whether Ansible would expand a part of value.
func hasTemplate(value any) bool {
	switch v := value.(type) {
	case string:
		return jinjaTemplate().MatchString(v)
	case []any:
		return slices.ContainsFunc(v, hasTemplate)
	case map[string]any:
		return v["__ansible_unsafe"] == nil && hasTemplate(slices.Collect(maps.Values(v)))
	}
	return false
}

// MarkSensitive marks the variables with matching names as sensitive, on all hosts. Call it before the first load.
func (inv *Inventory) MarkSensitive(matches func(name string) bool) {
	for _, m := range inv.Hosts {
		for _, source := range m.vars {
			for name, input := range source.values {
				if matches(name) {
					input.value = input.value.Mark(sensitive)
				}
			}
		}
	}
}

// ReplaceSensitive replaces each string in the sensitive variables of all hosts by the variable's placeholder. Call it
// before the first load.
func (inv *Inventory) ReplaceSensitive(placeholder func(variable string) string) {
	for _, m := range inv.Hosts {
		for _, source := range m.vars {
			for name, input := range source.values {
				if input.value.ContainsMarked() {
					input.value = replaceStrings(input.value, placeholder(name)).Mark(sensitive)
				}
			}
		}
	}
}

func replaceStrings(value cty.Value, text string) cty.Value {
	value, _ = value.UnmarkDeep()
	value, _ = cty.Transform(value, func(_ cty.Path, part cty.Value) (cty.Value, error) { // this callback never fails
		if part.Type() == cty.String && !part.IsNull() {
			return cty.StringVal(text), nil
		}
		return part, nil
	})
	return value
}

// unsupportedConnection returns the reason why golem cannot connect as Ansible would, or "". Using ssh and sudo anyway
// would act on the wrong machine, or as the wrong user.
func unsupportedConnection(setting func(...string) string, becomes bool) (reason string, isLocal bool) {
	plugin := func(name string) string { return name[strings.LastIndex(name, ".")+1:] } // strips the collection prefix
	connection, user, method := plugin(setting("connection")), setting("become_user", "sudo_user"), plugin(setting("become_method"))
	switch {
	case !slices.Contains([]string{"", "ssh", "smart", "paramiko", "paramiko_ssh"}, connection):
		return fmt.Sprintf("its ansible_connection is %q, and golem connects only by ssh", connection), connection == "local"
	case becomes && user != "" && user != "root":
		return fmt.Sprintf("its ansible_become_user is %q, and golem becomes only root", user), false
	case becomes && method != "" && method != "sudo":
		return fmt.Sprintf("its ansible_become_method is %q, and golem uses only sudo", method), false
	}
	return "", false
}

// variableTemplate matches a Jinja template that only names a variable.
var variableTemplate = pattern.Of(`\{\{\s*\w+\s*\}\}`)

// maxExpansions limits the recursion of expandNames, since variables may refer to each other.
const maxExpansions = 5

// expandNames replaces each {{ name }} that refers to a string or number variable of the host. It leaves other
// templates unchanged.
func expandNames(text, hostName string, vars map[string]any, depth int) string {
	if depth == 0 {
		return text
	}
	return variableTemplate().ReplaceAllStringFunc(text, func(template string) string {
		name := strings.TrimSpace(strings.Trim(template, "{}"))
		if name == "inventory_hostname" {
			return hostName
		}
		switch value := ansibleValue(vars[name]).(type) {
		case string, json.Number:
			return expandNames(fmt.Sprint(value), hostName, vars, depth-1)
		}
		return template
	})
}

// ansibleValue replaces each {"__ansible_unsafe": text} in value with text, in place. Ansible uses that wrapper for
// strings that are not templates.
func ansibleValue(value any) any {
	switch v := value.(type) {
	case []any:
		for i := range v {
			v[i] = ansibleValue(v[i])
		}
	case map[string]any:
		if text, ok := v["__ansible_unsafe"]; ok && len(v) == 1 {
			return text
		}
		for name := range v {
			v[name] = ansibleValue(v[name])
		}
	}
	return value
}
