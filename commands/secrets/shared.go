package secrets

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golem/commands/command"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/host/shell"
	"golem/reconcilers/kit/modulesteps"
	"golem/state"
)

// Shared lists the secrets and private keys that a host may have in common with other copies of its disk.
type Shared []renewal

// A renewal names secrets or a key, and has the shell commands that replace them.
type renewal struct {
	name     string
	commands []string
}

// String returns the text for people. It wraps no line, so that the commands can be pasted.
func (s Shared) String() string {
	if len(s) == 0 {
		return ""
	}
	var b strings.Builder
	b.WriteString("\nThis host may share these secrets with other copies of its disk. Renew them:\n")
	for _, r := range s {
		fmt.Fprintf(&b, "  %s:\n", plan.Printable(r.name))
		for _, line := range r.commands {
			fmt.Fprintf(&b, "    %s\n", plan.Printable(line))
		}
	}
	return b.String()
}

// FindShared returns the secrets that golem has generated on this host, and the private keys of its modules. If there are
// any, it adds the keys that packages have generated.
func FindShared(env *command.Env) (Shared, error) {
	return command.QueryJournal(env, func(r *state.Reader) (Shared, error) {
		shared, err := sharedSecrets(env, r)
		snap, snapErr := r.Snapshot()
		if err := errors.Join(err, snapErr); err != nil {
			return nil, err
		}
		for _, a := range snap.Applied {
			if name := modulesteps.CertificateOf(a.Glyph); name != "" {
				shared = append(shared, certificateKeys(env.Host, name, modulesteps.CommandLine(a.Glyph))...)
			}
		}
		if len(shared) == 0 {
			return nil, nil
		}
		return append(shared, packageKeys(env.Host)...), nil
	})
}

// sharedSecrets returns nothing if somebody has imported another key since the last apply.
func sharedSecrets(env *command.Env, r *state.Reader) (Shared, error) {
	var all []appliedSecret
	applied, appliedErr := r.AppliedSecretKey()
	current, currentErr := r.SecretKey()
	err := errors.Join(appliedErr, currentErr, state.SecretsRow.Load(r, &all))
	if err != nil || applied == nil || !bytes.Equal(applied, current) {
		return nil, err
	}
	golem := "golem"
	if env.Global.State != "" {
		golem += " --state " + shell.Quote(env.JournalPath)
	}
	return Shared{{
		"the generated secrets " + strings.Join(sortedIDs(all), ", ") + " (they change with the next apply)",
		[]string{"openssl rand -hex 32 | " + golem + " state key import --auto-approve -"},
	}}, nil
}

func selfSignedKey(certificate string) string {
	return "/etc/certificates/" + certificate + "/self-signed/privkey.pem"
}

// certificateKeys returns the private keys of the module certificate. selfSign is the command that generates a missing one.
// The module admits no name or domain that a shell would split.
func certificateKeys(h *host.Host, name string, selfSign []string) (keys Shared) {
	if key := selfSignedKey(name); exists(h, key) {
		line := strings.ReplaceAll(strings.Join(selfSign, " "), "*", `\*`)
		keys = append(keys, renewal{"the self-signed TLS key of " + name, []string{"rm " + key, line}})
	}
	if lineage := "golem-" + name; exists(h, "/etc/letsencrypt/renewal/"+lineage+".conf") {
		keys = append(keys, renewal{"the ordered TLS key of " + name, []string{"certbot renew --force-renewal --cert-name " + lineage}})
	}
	return keys
}

// packageKeys returns the keys that Debian's packages generate, and that the modules sshd and postgresql rely on.
func packageKeys(h *host.Host) (keys Shared) {
	if exists(h, "/etc/ssh/ssh_host_ed25519_key") {
		keys = append(keys, renewal{
			"sshd's host keys, unless the first boot has renewed them",
			[]string{"rm /etc/ssh/ssh_host_*", "ssh-keygen -A", "systemctl try-restart ssh"},
		})
	}
	if exists(h, "/etc/ssl/private/ssl-cert-snakeoil.key") {
		keys = append(keys, renewal{
			"Debian's default TLS key (reload PostgreSQL afterwards, if it runs)",
			[]string{"make-ssl-cert generate-default-snakeoil --force-overwrite"},
		})
	}
	return keys
}

func exists(h *host.Host, file string) bool {
	_, err := os.Lstat(filepath.Join(h.Root, file))
	return err == nil
}
