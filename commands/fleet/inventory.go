package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mattn/go-shellwords"

	"golem/internal/bounded"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/scrolls"
)

const (
	// inventoryTimeout limits ansible-inventory, which may query a cloud API.
	inventoryTimeout = 5 * time.Minute
	// maxInventoryOutput limits the list that ansible-inventory prints, and its log. The list repeats a group's variables
	// for each host.
	maxInventoryOutput = 128 << 20
)

// ReadInventory reads an .hcl inventory directly, and any other inventory through ansible-inventory.
func ReadInventory(ctx context.Context, path string) (*scrolls.Inventory, error) {
	if strings.HasSuffix(strings.ToLower(path), ".hcl") {
		return scrolls.ReadInventory(path, func(text string) error {
			_, err := parseAddress(text)
			return err
		})
	}
	if err := checkAnsibleInventory(path); err != nil {
		return nil, fmt.Errorf("read inventory %s: %w", path, err)
	}
	files, err := listAnsibleFiles(path)
	if err != nil {
		return nil, err
	}
	// Make Ansible fail on an unparsable file; by default it warns and lists no hosts. Ansible also needs a UTF-8 locale.
	env := []string{"ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED=true", "ANSIBLE_NOCOLOR=true", "ANSIBLE_ASK_VAULT_PASS=false"}
	if locale := strings.ToUpper(cmp.Or(os.Getenv("LC_ALL"), os.Getenv("LC_CTYPE"), os.Getenv("LANG"))); !strings.Contains(locale, "UTF") {
		env = append(env, "LC_ALL=C.UTF-8")
	}
	list := func(env []string) (host.Output, error) {
		return runLocal(ctx, host.Command{
			Argv: []string{"ansible-inventory", "--inventory=" + path, "--list"}, Env: env, OwnLocale: true, Timeout: inventoryTimeout,
			MaxOutput: maxInventoryOutput, // also keeps the whole log, which markVaultVariables needs
		})
	}
	var reading sync.WaitGroup
	var defaults map[string]string
	var configErr error
	reading.Go(func() { defaults, configErr = readAnsibleConfig(ctx, env) })
	out, err := list(slices.Concat(env, verboseAnsibleEnv))
	reading.Wait()
	if errors.As(err, new(*exec.ExitError)) { // run again, to get the error without the verbose log's stack traces
		if quiet, quietErr := list(env); quietErr != nil {
			out, err = quiet, quietErr
		}
	}
	message := lastLines(string(out.Stderr[max(0, len(out.Stderr)-host.MaxClipped):]))
	switch {
	case err == nil && configErr != nil:
		return nil, configErr
	case err == nil:
		return parseAnsibleOutput(ctx, path, out, defaults, files, env)
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case errors.Is(err, host.ErrTooMuchOutput):
		return nil, phrases.WithHint(fmt.Sprintf("read inventory %s: ansible-inventory prints more than %d MiB", path, maxInventoryOutput>>20),
			"it repeats a group's variables for each host: move large values into a file for --var-file")
	case errors.Is(err, exec.ErrNotFound):
		return nil, phrases.WithHint(fmt.Sprintf("read inventory %s: it does not end in .hcl, and ansible-inventory is not installed", path),
			"install ansible-core, or list the hosts in "+scrolls.InventoryFile)
	case strings.Contains(message, "no vault secrets"):
		return nil, phrases.WithHint(fmt.Sprintf("read inventory %s: ansible-inventory: %s", path, message),
			"it cannot ask for a password: name a file that has it in ANSIBLE_VAULT_PASSWORD_FILE")
	case errors.As(err, new(*exec.ExitError)) && message != "":
		return nil, fmt.Errorf("read inventory %s: ansible-inventory: %s", path, message)
	}
	return nil, fmt.Errorf("read inventory %s: %w", path, err)
}

// parseAnsibleOutput builds an inventory from the output of ansible-inventory, and from the files of listAnsibleFiles.
func parseAnsibleOutput(ctx context.Context, path string, out host.Output, defaults map[string]string, files, env []string) (*scrolls.Inventory, error) {
	var inv *scrolls.Inventory
	err := scrolls.ReadWithinLimits("inventory", path, func() (err error) {
		if inv, err = scrolls.AnsibleInventory(path, out.Stdout, defaults); err != nil {
			return err
		}
		if err := readSpellings(inv, files); err != nil {
			return err
		}
		return markVaultVariables(ctx, inv, string(out.Stderr), env)
	})
	if err != nil {
		return nil, err
	}
	return inv, nil
}

// runLocal runs a program on the local machine, without the scroll's variables or the sudo password in its environment.
func runLocal(ctx context.Context, c host.Command) (host.Output, error) {
	here, err := host.OpenHost("")
	if err != nil {
		return host.Output{}, err
	}
	c.Unset = append(c.Unset, passwordEnvVar)
	out, err := here.Do(ctx, c)
	return out, cmp.Or(err, here.Close())
}

func hostFromMember(m *scrolls.Member) (*Host, error) {
	if strings.Contains(m.Address, "{{") {
		return nil, phrases.WithHint("its address, user or port is a Jinja template that golem cannot expand",
			"write the value itself, or a plain {{ name }} of one of the host's variables")
	}
	a, err := parseAddress(m.Address)
	if err != nil {
		return nil, err
	}
	parser := shellwords.NewParser()
	options, err := parser.Parse(m.SSHOptions)
	if err != nil || parser.Position >= 0 {
		return nil, errors.New("a shell could not split its ansible_ssh_common_args and ansible_ssh_extra_args into words; check their quotes")
	}
	if m.KeyFile != "" {
		options = append(options, "-i", m.KeyFile)
	}
	return &Host{Name: m.Name, InventoryEntry: m, Sudo: m.Sudo, address: a, sshOptions: options}, nil
}

// checkAnsibleInventory refuses a missing inventory, and a text that is too large. A program may have any size.
func checkAnsibleInventory(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return errors.Unwrap(err)
	}
	if isText := info.Mode().IsRegular() && info.Mode()&0o111 == 0; isText && info.Size() > scrolls.MaxSourceFile {
		return bounded.TooLargeError(scrolls.MaxSourceFile)
	}
	return nil
}
