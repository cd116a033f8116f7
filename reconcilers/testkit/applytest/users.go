package applytest

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"pgregory.net/rapid"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
)

// A UserHost is a TempHost with fake account tools.
type UserHost struct {
	*TempHost
	Accounts *fake.Accounts
}

// NewUserHost makes a host with Debian's base accounts. It needs root.
func NewUserHost(t Tester) *UserHost {
	if os.Geteuid() != 0 {
		panic("only root gives files to others")
	}
	h := &UserHost{TempHost: NewTempHost(t)}
	h.Accounts = &fake.Accounts{Root: h.RootDir}
	must(t, errors.Join(h.Accounts.Boot(), os.Mkdir(h.RootDir+"/srv", 0o755)))
	h.Arrange = func(opened *host.Host) {
		laws.Programs(opened, func(c host.Command) (fake.Answer, bool, error) { return h.Accounts.Run(c.Argv...) })
	}
	return h
}

// UserLaw runs a property test on four random hosts. It skips the test without root.
func UserLaw(t *testing.T, law func(t *rapid.T)) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("only root gives files to others")
	}
	TryLaw(t, 4, law)
}

// LawKeyText is an SSH public key.
const LawKeyText = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIHk2p9zqf0b1m3n5o7q9s1u3w5y7a9c1e3g5i7k9m1o3 "

// DrawUsers draws pre-existing users, with random groups, homes and keys. It returns a function that creates them.
func DrawUsers(t *rapid.T) func(h *UserHost) error {
	type found struct {
		name, groups, keys string
		home               bool
	}
	var all []found
	for _, name := range []string{"ada", "bob"} {
		if rapid.Bool().Draw(t, name) {
			all = append(all, found{
				name, rapid.SampledFrom([]string{"", "sudo", "sudo,users"}).Draw(t, "groups of "+name),
				rapid.SampledFrom([]string{"none", "", "# no end", LawKeyText + "hand\n"}).Draw(t, "keys of "+name), rapid.Bool().Draw(t, "home of "+name),
			})
		}
	}
	crew := rapid.Bool().Draw(t, "crew")
	return func(h *UserHost) error {
		var err error
		do := func(argv ...string) {
			a, _, failed := h.Accounts.Run(argv...)
			if err = errors.Join(err, failed); a.Code != 0 {
				err = errors.Join(err, errors.New(a.Err))
			}
		}
		if crew {
			do("groupadd", "--gid", "700", "crew")
		}
		for _, f := range all {
			i := map[string]int{"bob": 1}[f.name] // the same ids that the property tests declare
			id := fmt.Sprint(600 + i)
			do("groupadd", "--gid", id, f.name)
			do("useradd", "--uid", id, "--gid", f.name, "--home-dir", "/home/"+f.name, "--shell", "/bin/sh", "--groups", f.groups, f.name)
			home := h.RootDir + "/home/" + f.name
			if f.home {
				err = errors.Join(err, os.Mkdir(home, 0o755), os.Chown(home, 600+i, 600+i))
				if f.keys != "none" {
					err = errors.Join(err, os.Mkdir(home+"/.ssh", 0o700), os.WriteFile(home+"/.ssh/authorized_keys", []byte(f.keys), 0o600), os.Chown(home+"/.ssh", 600+i, 600+i))
				}
			}
		}
		return err
	}
}
