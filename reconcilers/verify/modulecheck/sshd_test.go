package modulecheck

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/system/sshd"
)

func hostWithSshdConfig(t *testing.T, config string) *host.Host {
	t.Helper()
	root := t.TempDir()
	file := root + sshd.ConfigFile
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(config), 0o644)); err != nil {
		t.Fatal(err)
	}
	return &host.Host{Root: root}
}

func TestAResultThatIsLooserThanTheHostOrTheInputsIsNamed(t *testing.T) {
	const text = "PermitRootLogin prohibit-password\nPasswordAuthentication no\nAllowUsers ada\n"
	for _, c := range []struct{ config, want string }{
		{"PasswordAuthentication yes", ""},
		{"Match Group sftp\nPasswordAuthentication Yes", `"PasswordAuthentication no" will not apply to all logins, because line 2`},
		{"Match Address 10.*\nPermitRootLogin yes", `says "PermitRootLogin yes" in a Match block`},
		{"Match Address 10.*\nPermitRootLogin no\nPasswordAuthentication no", ""},
		{"AllowUsers ada@10.*", "admits ada from every address"},
		{"AllowUsers ada@10.* ada", ""},
		{"Match LocalPort 22\nAllowUsers ada@10.*", ""},
	} {
		d := newDropIn(hostWithSshdConfig(t, c.config), text)
		got := strings.Join(append(d.warnOfMatchBlocks(), d.warnOfLiftedAddresses()...), "\n")
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%q: got %q, want %q", c.config, got, c.want)
		}
	}
}

func TestThePromptStaysOnlyAsASecondFactor(t *testing.T) {
	for _, c := range []struct {
		methods string
		stays   bool
	}{
		{"publickey,keyboard-interactive:pam", true},
		{"publickey keyboard-interactive", false},
		{"any", false},
	} {
		got := stricterSettings(hostWithSshdConfig(t, "AuthenticationMethods "+c.methods))
		if slices.Contains(got, "KbdInteractiveAuthentication") != c.stays {
			t.Errorf("%s: got %v", c.methods, got)
		}
	}
}

func TestTheHostsLimitOfAUsersAddressesStays(t *testing.T) {
	for config, want := range map[string][]string{
		"AllowUsers ada@10.* bob\nAllowUsers ada@::1": {"AllowUsers ada@10.*", "AllowUsers ada@::1"},
		"AllowUsers ada@10.* ada":                     nil,
		"Match LocalPort 22\nAllowUsers ada@10.*":     nil,
	} {
		if got := stricterSettings(hostWithSshdConfig(t, config)); !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", config, got, want)
		}
	}
}
