package user_test

import (
	"encoding/json"
	"errors"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/e2e/steady"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file"
	"golem/reconcilers/kinds/user"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

func TestUsersPassTheReconcilerConformanceSuite(t *testing.T) {
	steady.NeedRoot(t, "give files to others")
	laws.Run(t, laws.Subject{
		Type:     user.UserType(),
		Samples:  map[string]func(t *rapid.T) scrolls.Attrs{"user": sampleUserWithKeys},
		Host:     drawAccounts,
		Sweepers: []*port.ResourceType{file.Type()},
		Lost:     []string{"/home"},
		Lose:     []string{"userdel", "--", "ada"},
		Applying: true,
		InMemory: true,
		Drift:    changeUser,
	})
}

func TestGroupsPassTheReconcilerConformanceSuite(t *testing.T) {
	laws.Run(t, laws.Subject{
		Type:     user.GroupType(),
		Samples:  map[string]func(t *rapid.T) scrolls.Attrs{"group": sampleGroup},
		Lose:     []string{"groupdel", "made"},
		Host:     drawAccounts,
		Applying: true,
		InMemory: true,
		Drift: func(b *laws.Bench) string {
			if b.Glyph.Attrs["name"] == "sudo" {
				b.Skip("its members would go with it, and they are not golem's")
			}
			b.RunByHand("groupdel", "made")
			return ""
		},
	})
}

// changeUser changes one of the declared properties of ada.
func changeUser(b *laws.Bench) string {
	a := b.Glyph.Attrs
	declared := slices.DeleteFunc([]string{"comment", "shell", "group", "groups", "exclusive", "password", "authorized_keys"}, func(attr string) bool { return a[attr] == nil })
	if len(declared) == 0 {
		b.Skip("the glyph declares only that the user exists")
	}
	switch b.OneOf(declared...) {
	case "comment":
		b.RunByHand("usermod", "--comment", "by hand", "--", "ada")
	case "shell":
		b.RunByHand("usermod", "--shell", "/bin/false", "--", "ada")
	case "group":
		b.RunByHand("usermod", "--gid", "0", "--", "ada")
	case "groups":
		if !slices.Contains(port.Strings(a, "groups"), "docker") {
			b.Skip("the glyph does not declare docker")
		}
		b.EditByHand("/etc/group", "docker:x:999:bob,ada,zoe", "docker:x:999:bob,zoe")
		b.EditByHand("/etc/gshadow", "docker:!::bob,ada,zoe", "docker:!::bob,zoe")
	case "exclusive":
		b.RunByHand("gpasswd", "--add", "ada", "root")
	case "password":
		b.EditByHand("/etc/shadow", "$salt$hash", "$salt$other")
	case "authorized_keys":
		line := b.OneOf("", "no-pty "+benchKey+"\n")
		b.EditByHand("/home/ada/.ssh/authorized_keys", benchKey+"\n", line)
		return line
	}
	return ""
}

// drawAccounts draws what was there before: ada in some state, or not, and others.
func drawAccounts(b *laws.Bench) func() string {
	a := &fake.Accounts{Root: b.Root}
	laws.Programs(b.World.Host, func(c host.Command) (fake.Answer, bool, error) { return a.Run(c.Argv...) })
	err := a.Boot()
	euid := strconv.Itoa(os.Geteuid())
	passwd := "root:x:0:0:root:/root:/bin/bash\n"
	shadow := "root:*:20000:0:99999:7:::\n"
	group, gshadow := "root:x:0:\nsudo:x:27:zoe\n", "root:*::\nsudo:*::zoe\n"
	if rapid.Bool().Draw(b.T, "ada") {
		passwd += "ada:x:" + euid + "00:" + euid + "01:Ada:/home/ada:/bin/sh\n"
		shadow += rapid.SampledFrom([]string{"ada:!$6$x$y:19000:0:99999:7::20000:\n", "ada:$6$x$y:19000:0:99999:7:::\n", "ada:*:19000::::::\n"}).Draw(b.T, "shadow")
		group += "ada:x:" + euid + "01:\n"
		group, gshadow = group+"docker:x:999:bob,ada,zoe\n", gshadow+"docker:!::bob,ada,zoe\n"
		err = errors.Join(err, os.MkdirAll(b.Root+"/home/ada", 0o755))
		if text := rapid.SampledFrom([]string{"none", "no file", "", "ssh-rsa AAAAB3NzaC1yc2EAAAA hand\n", benchKey + "\n", "ssh-rsa AAAAB3NzaC1yc2EAAAA hand\n" + openKey + " old\n# end\n", "# no end"}).Draw(b.T, "keys"); text != "none" {
			err = errors.Join(err, os.Mkdir(b.Root+"/home/ada/.ssh", 0o700))
			if text != "no file" {
				err = errors.Join(err, os.WriteFile(b.Root+"/home/ada/.ssh/authorized_keys", []byte(text), 0o640))
			}
		}
	} else {
		group, gshadow = group+"docker:x:999:bob,zoe\n", gshadow+"docker:!::bob,zoe\n"
	}
	passwd, group = passwd+"zoe:x:1777:27::/home/zoe:/bin/sh\n", group+"adm:x:4:\n"
	for file, text := range map[string]string{"passwd": passwd, "shadow": shadow, "group": group, "gshadow": gshadow + "adm:*::\n"} {
		err = errors.Join(err, os.WriteFile(b.Root+"/etc/"+file, []byte(text), 0o640))
	}
	b.Must(err)
	// The fingerprint lacks the times of what the tools write anew.
	return func() string { return accountTimes.ReplaceAllString(b.PrintFiles(), "$1$2") }
}

var accountTimes = regexp.MustCompile(`(?m)^(/etc/(?:passwd|shadow|group|gshadow|subuid|subgid) .* )[0-9]+( map)`)

const (
	openKey  = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIHk2p9zqf0b1m3n5o7q9s1u3w5y7a9c1e3g5i7k9m1o3"
	benchKey = openKey + " ada@desk"
)

// TestADeclaredSSHKeyReplacesTheSameKeyWithOtherOptions: sshd obeys the first line of a key, so that a restriction
// in a second one would be void.
func TestADeclaredSSHKeyReplacesTheSameKeyWithOtherOptions(t *testing.T) {
	restricted := `from="10.0.0.0/8",no-pty ` + benchKey
	rapid.Check(t, func(t *rapid.T) {
		b := laws.New(t, laws.Subject{
			Type: user.UserType(),
			Samples: map[string]func(t *rapid.T) scrolls.Attrs{"user": func(*rapid.T) scrolls.Attrs {
				return scrolls.Attrs{"name": "ada", "authorized_keys": []any{restricted}}
			}},
			Host: drawAccounts, Applying: true, InMemory: true,
		}, &user.UserKind)
		defer b.Close()
		file := b.Root + "/home/ada/.ssh/authorized_keys"
		found, err := os.ReadFile(file)
		if err != nil || !strings.Contains(string(found), openKey) {
			return
		}
		b.Enact(b.Turn(nil, false))
		now, err := os.ReadFile(file)
		b.Must(err)
		if want := regexp.MustCompile(openKey+".*").ReplaceAllString(string(found), restricted); string(now) != want {
			t.Fatalf("found\n%s\nand made it\n%s", found, now)
		}
	})
}

func sampleUser(t *rapid.T) scrolls.Attrs {
	a := scrolls.Attrs{"name": "ada"}
	maybe := func(attr string, values ...any) {
		if i := rapid.IntRange(-len(values), len(values)-1).Draw(t, attr); i >= 0 {
			a[attr] = values[i]
		}
	}
	maybe("comment", "", "Ada L.")
	maybe("shell", "/bin/sh", "/bin/bash")
	maybe("group", "adm", "docker", "27")
	maybe("groups", []any{}, []any{"docker"}, []any{"adm", "sudo"})
	if a["groups"] != nil {
		maybe("exclusive", true)
	}
	maybe("expires", "never", "2031-12-31")
	maybe("password", "$6$salt$hash", "$y$j9T$salt$hash")
	maybe("system", true)
	if a["password"] != nil {
		maybe("locked", true, false)
	} else {
		maybe("locked", true)
	}
	return a
}

func sampleUserWithKeys(t *rapid.T) scrolls.Attrs {
	a := sampleUser(t)
	if a["system"] == nil && rapid.Bool().Draw(t, "keyed") {
		a["authorized_keys"] = []any{benchKey}
	}
	return a
}

func sampleGroup(t *rapid.T) scrolls.Attrs {
	a := scrolls.Attrs{"name": rapid.SampledFrom([]string{"made", "sudo"}).Draw(t, "name")}
	if a["name"] == "made" && rapid.Bool().Draw(t, "numbered") {
		a["gid"] = json.Number("4321")
	}
	if rapid.Bool().Draw(t, "system") {
		a["system"] = true
	}
	return a
}
