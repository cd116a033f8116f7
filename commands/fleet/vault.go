package fleet

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/scrolls"
)

// ansible-inventory prints the values of an encrypted file like any others. Only its most verbose log names the files
// that it decrypted, as Python bytes literals.
var (
	verboseAnsibleEnv = []string{"ANSIBLE_VERBOSITY=5", "ANSIBLE_VERBOSE_TO_STDERR=true"}
	decryptedFile     = pattern.Of(`(?m)^Decrypt(?: of "b'(.*)'"|.*) successful with secret`)
)

// markVaultVariables marks the variables from Ansible Vault files as sensitive. It finds those files in the log of
// ansible-inventory. If one is outside group_vars and host_vars or cannot be parsed, all variables are marked.
func markVaultVariables(ctx context.Context, inv *scrolls.Inventory, log string, env []string) error {
	var files []string
	for _, match := range decryptedFile().FindAllStringSubmatch(log, -1) {
		file, err := strconv.Unquote(`"` + match[1] + `"`)
		if isVarsFile := strings.Contains(file, "/group_vars/") || strings.Contains(file, "/host_vars/"); err != nil || !isVarsFile {
			inv.MarkSensitive(func(string) bool { return true })
			return nil
		}
		files = append(files, file)
	}
	for _, file := range slices.Compact(slices.Sorted(slices.Values(files))) {
		out, err := runLocal(ctx, host.Command{
			Argv: []string{"ansible-vault", "decrypt", "--output=-", file}, Env: env, OwnLocale: true, Timeout: inventoryTimeout,
		})
		if err != nil {
			return fmt.Errorf("read vault %s: %w", file, err)
		}
		inv.ReadSpellings(file, out.Stdout)
		var vars map[string]yaml.Node
		isUnparsed := yaml.Unmarshal(out.Stdout, &vars) != nil // not an error: Ansible's YAML parser is more lenient
		inv.MarkSensitive(func(name string) bool { return isUnparsed || vars[name].Kind != 0 })
	}
	return nil
}
