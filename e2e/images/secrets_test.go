package images

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const (
	forgetMachineID = ": >/etc/machine-id; rm /var/lib/dbus/machine-id\n"

	secretFile = "/etc/wg.key"
	tlsKey     = "/etc/certificates/shop.test/self-signed/privkey.pem"
	hostKey    = "/etc/ssh/ssh_host_ed25519_key"

	secretInAFile = `
data "secret" "wg" { format = "wireguard" }
file "` + secretFile + `" {
  content = data.secret.wg.value
  mode    = "0600"
}
`
	withKeys = `
data "secret" "wg" { format = "wireguard" }
scroll "wg" {
  file "/etc/wg.above" { content = "above" }
  file "` + secretFile + `" {
    content = data.secret.wg.value
    mode    = "0600"
  }
  file "/etc/wg.below" { content = "below" }
}
scroll "public" {
  file "/etc/wg.pub" { content = data.secret.wg.public_key }
}
scroll "checked" {
  file "/etc/checked" { content = "x" }
  check "command" { run = ["grep", "-qxF", data.secret.wg.public_key, "/etc/wg.pub"] }
}
scroll "certificate" {
  source  = "./modules/certificate"
  domains = ["shop.test"]
}
`
)

func declareKeys(m *machine.Machine, more string) {
	m.AddModules("certificate")
	m.Declare(withKeys + more)
}

// differ wants each file to have another content than in an earlier result of contents.
func differ(t *testing.T, when string, earlier map[string]string, m *machine.Machine) {
	t.Helper()
	for file, text := range earlier {
		if now := m.Read(file); now == text || now == "" {
			t.Errorf("%s, %s is shared or empty", when, file)
		}
	}
}

func contents(m *machine.Machine, files ...string) map[string]string {
	all := map[string]string{}
	for _, file := range files {
		all[file] = m.Read(file)
	}
	return all
}

func TestTwoClonesShareNoMachineIDSecretOrKey(t *testing.T) {
	t.Parallel()
	image, builder := machine.Chroot(t, "")
	declareKeys(image, "scroll \"ssh\" {\n"+guide(t, "host keys")+"}\n")
	image.Plan("--for-image", "--out", "/root/saved.plan")
	var report struct {
		Waits []struct{ Key string } `json:"waits_for_boot"`
	}
	harness.NoError(t, json.Unmarshal([]byte(lastDocument(image.Golem(0, "apply", "--for-image", "--json", "/root/saved.plan").Stdout)), &report))
	for _, key := range []string{"file:" + secretFile, "file:/etc/wg.below", "file:/etc/wg.pub", "command:self-sign-shop.test"} {
		if !slices.Contains(report.Waits, struct{ Key string }{key}) {
			t.Errorf("%s does not wait for the boot: %v", key, report.Waits)
		}
	}
	image.Holds("/etc/wg.above", "above")
	harness.Says(t, image.Golem(1, "state", "key", "export").Stderr, "none yet")
	image.Sh(forgetMachineID + "rm /etc/ssh/ssh_host_*")
	builder.Cut()

	one, other := image.Clone(), image.Clone()
	for _, clone := range []*machine.Machine{one, other} {
		if a := clone.Apply(); a.Stderr != "" {
			t.Errorf("the first apply says:\n%s", a.Stderr)
		}
		clone.Settled()
	}
	differ(t, "in two clones", contents(one, "/etc/machine-id", secretFile, "/etc/wg.pub", tlsKey, hostKey), other)
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// lastDocument returns the last JSON document of a run.
func lastDocument(text string) string {
	text = strings.TrimSpace(text)
	return text[strings.LastIndex(text, "\n{")+1:]
}

// renew runs the commands in golem's list of shared secrets, and applies.
func renew(m *machine.Machine, list string) {
	for line := range strings.Lines(list) {
		if strings.HasPrefix(line, "    ") {
			m.Sh(line)
		}
	}
	m.Apply()
}

func TestSharedSecretsAreNamedWithCommandsThatRenewThem(t *testing.T) {
	t.Parallel()
	m, builder := machine.Chroot(t, "")
	declareKeys(m, "")
	if out := m.Apply().Stdout; strings.Count(oneLine(out), "all its copies share") != 2 {
		t.Errorf("the build does not warn once of the secret and once of the key:\n%s", out)
	}
	builder.Cut()
	m.LeaveChroot()

	shared := contents(m, secretFile, tlsKey, hostKey)
	harness.Says(t, m.Golem(0, "plan", machine.Site).Stderr, "may share")
	list := m.Apply("--quiet").Stderr
	if again := m.Apply().Stderr; again != "" {
		t.Errorf("the second apply says:\n%s", again)
	}
	renew(m, list)
	differ(t, "after the commands of the first run", shared, m)

	shared = contents(m, secretFile, tlsKey, hostKey)
	m.NewMachineID()
	list = m.Golem(0, "state", "rebind").Stdout
	_, documented, _ := strings.Cut(guide(t, "rebind"), "\n\n")
	harness.Says(t, list, documented)
	renew(m, list)
	differ(t, "after the commands of the rebind", shared, m)
	m.Golem(0, "check", machine.Site)
}

func TestTheExamplesImageGetsAndKeepsAMachineIDOfItsOwn(t *testing.T) {
	t.Parallel()
	m, builder := machine.Chroot(t, "")
	ofTree := contents(m, "/etc/machine-id")
	builder.CopyTree("../../examples/image", "/root/image")
	builder.Golem(0, "apply", "--auto-approve", "--target", "identity", "--root", machine.ChrootDir, "/root/image")
	builder.Cut()
	m.LeaveChroot()
	differ(t, "after the boot", ofTree, m)

	id := m.Read("/etc/machine-id")
	m.CopyTree("../../examples/image", "/root/image")
	const warning = "machine id of a running system"
	if out := m.Golem(0, "apply", "--auto-approve", "--target", "identity", "/root/image").Stdout; strings.Contains(oneLine(out), warning) {
		t.Errorf("the apply warns:\n%s", out)
	}
	m.Holds("/etc/machine-id", id)
	m.Golem(0, "destroy", "--auto-approve", "/root/image")
	m.Holds("/etc/machine-id", id)

	m.Declare(`file "/etc/machine-id" { content = "" }`)
	harness.Says(t, m.Plan(), warning)
}
