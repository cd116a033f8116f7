package modules

import (
	"fmt"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// A pulledRepo is the scroll's directory as a git repository, which the host pulls.
type pulledRepo struct{ *machine.Machine }

// pulledFrom is a link to that directory, with a name that needs quoting.
const pulledFrom = "/srv/it's $HOME"

func newPulledRepo(m *machine.Machine) pulledRepo {
	r := pulledRepo{m}
	r.AddModules("pull")
	r.Must("ln", "-s", machine.Site, pulledFrom)
	r.in(`apt-get install -y -qq --no-install-recommends git; git init -b main
for name in ada eve; do ssh-keygen -q -t ed25519 -N "" -f /root/$name; done
git config user.name ada; git config user.email ada@example.org; git config gpg.format ssh; cp /root/ada.pub key`)
	return r
}

// newOpenPGPRepo boots a host on which git signs with gpg.
func newOpenPGPRepo(t *testing.T) pulledRepo {
	t.Helper()
	return newPulledRepo(machine.BootWhole(t)).withOpenPGP()
}

func (r pulledRepo) withOpenPGP() pulledRepo {
	r.T.Helper()
	r.in(`git config gpg.format openpgp
for name in ada eve; do gpg --batch --passphrase "" --quick-generate-key $name ed25519; done; gpg --export --armor ada >key`)
	return r
}

func (r pulledRepo) in(script string) { r.T.Helper(); r.Sh("cd " + machine.Site + "\n" + script) }

// commit declares a release, and commits it with a flag for the signature.
func (r pulledRepo) commit(release, signature string, inputs ...string) {
	r.T.Helper()
	inputs = append(inputs, fmt.Sprintf("repository = %q", pulledFrom), `keys = [file("key")]`, `schedule = "2199-01-01"`)
	r.Declare(machine.OneAttempt + useModule("pull", inputs...) + "scroll \"app\" {\nfile \"/etc/release\" { content = \"" + release + "\" }\n}\n")
	r.in("git add -A; git commit -q --allow-empty -m change " + signature)
}

// pulls runs the unit, and wants a release afterwards. failure is a part of the log; "" if the unit must succeed.
func (r pulledRepo) pulls(release, failure string) {
	r.T.Helper()
	r.Sh("systemctl reset-failed; journalctl --rotate --vacuum-time=1us")
	a := r.Run("systemctl", "start", "golem-pull")
	log := r.Sh("journalctl --sync; journalctl -o cat -t pull.sh")
	if (a.Code == 0) != (failure == "") {
		r.T.Errorf("the pull exits %d:\n%s", a.Code, log)
	}
	harness.Says(r.T, log, failure)
	r.Holds("/etc/release", release)
}

func TestAHostPullsItsScroll(t *testing.T) {
	t.Parallel()
	var r pulledRepo
	byAda, byEve := "-S/root/ada", "-S/root/eve"
	if machine.Suite == "bullseye" { // the git of Debian 11 cannot sign with a key of ssh
		r, byAda, byEve = newOpenPGPRepo(t), "-Sada", "-Seve"
	} else {
		r = newPulledRepo(machine.Boot(t))
	}
	r.commit("1", byAda)
	r.Apply()
	rule := func(name string, test func(pulledRepo)) { // each rule goes on from the one before
		t.Run(name, func(t *testing.T) {
			own := *r.Machine
			own.T = t
			test(pulledRepo{&own})
		})
	}
	rule("ABrokenCommitDoesNotStopTheNext", func(r pulledRepo) {
		r.commit("${", byAda)
		r.pulls("1", ".hcl")
		r.commit("2", byAda)
		r.pulls("2", "")
	})
	rule("OnlyACommitThatAKeySignedIsApplied", func(r pulledRepo) {
		for _, signature := range []string{"", byEve} {
			r.commit("3", signature)
			r.pulls("2", "is not signed by one of the keys")
		}
		r.Golem(3, "status")
	})
	rule("SettingsThatCannotPullAreRolledBack", func(r pulledRepo) {
		r.commit("4", byAda, `branch = "mian"`)
		r.pulls("4", "mian")
		r.commit("5", byAda)
		r.pulls("5", "")
	})
	rule("ADamagedCheckoutIsFetchedAnew", func(r pulledRepo) {
		r.Write("/var/cache/golem-pull/.git/index.lock", "")
		r.commit("6", byAda)
		r.pulls("6", "")
	})
	rule("ARewrittenBranchIsRefused", func(r pulledRepo) {
		r.in("git reset -q --hard HEAD~")
		r.commit("7", byAda)
		r.pulls("6", "--ff-only")
		r.Golem(0, "apply", "--auto-approve", "/var/cache/golem-pull")
		r.pulls("7", "")
	})
	rule("APullThatRemovesTheModuleComesToItsEnd", func(r pulledRepo) {
		r.Declare("scroll \"app\" {\nfile \"/etc/release\" { content = \"8\" }\n}\n")
		r.in("git commit -qam change " + byAda)
		r.pulls("8", "")
		r.Is("golem-pull.timer inactive")
		r.Settled()
	})
}

func TestAPullTrustsTheGivenOpenPGPKeyAndNotRootsKeyring(t *testing.T) {
	t.Parallel()
	r := newOpenPGPRepo(t)
	r.commit("1", "-Sada")
	r.Apply()
	r.commit("2", "-Seve")
	r.pulls("1", "is not signed by one of the keys")
	r.commit("3", "-Sada")
	r.pulls("3", "")
}
