package fleet

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// A workflow is the example's workflow for GitHub.
type workflow struct {
	Env  map[string]string
	Jobs map[string]struct {
		Environment string
		Steps       []struct {
			Run string
			Env map[string]string
		}
	}
}

const exampleGitHub = "../../examples/fleet/.github"

func readWorkflow(t *testing.T) (w workflow) {
	t.Helper()
	harness.NoError(t, yaml.Unmarshal([]byte(harness.ReadPage(t, exampleGitHub+"/workflows/golem.yml")), &w))
	return w
}

func TestAJobWithoutAnApprovalHasNoKeyAndPlansNothing(t *testing.T) {
	w := readWorkflow(t)
	for name, job := range w.Jobs {
		text := fmt.Sprint(w.Env, job.Steps)
		reachesHosts := strings.Contains(text, "secrets.") || strings.Contains(text, "--on")
		if reachesHosts != (job.Environment != "") || reachesHosts == (name == "validate") {
			t.Errorf("%s has the environment %q, and reaches hosts: %t", name, job.Environment, reachesHosts)
		}
	}
}

func TestTheJobForPullRequestsWritesTheFilesAndTestsTheScrolls(t *testing.T) {
	harness.SaysAll(t, fmt.Sprint(readWorkflow(t).Jobs["validate"].Steps), "golem validate --out", "{golem test ")
}

// teamScroll has each host pull, run a release, and trust the others by ssh.
const teamScroll = `name = "web"

data "secret" "ssh" { format = "ssh" }

data "file" "host_key" { path = "/etc/ssh/ssh_host_ed25519_key.pub" }

output "key" { value = data.secret.ssh.public_key }

output "host_key" { value = trimspace(data.file.host_key.content) }

locals {
  peers = { for name, h in hosts : name => h.outputs if can(h.outputs.key) }
}

scroll "pull" {
  source     = "./modules/pull"
  repository = "/srv/origin"
  schedule   = "2199-01-01"
}

scroll "trust" {
  file "/root/.ssh/id_ed25519" {
    content = data.secret.ssh.value
    mode    = "0600"
  }

  line "key" {
    for_each = local.peers
    path     = "/root/.ssh/authorized_keys"
    line     = each.value.key
  }

  file "/etc/ssh/ssh_known_hosts" { content = join("", [for name, peer in local.peers : "${name} ${peer.host_key}\n"]) }
}

scroll "app" {
  file "/etc/release" { content = file("release") }

  check "command" { run = ["grep", "-v", "bad", "/etc/release"] }
}
`

// A team has the repository origin, the clones ada and bob, and booted hosts that can read origin.
type team struct {
	t     *testing.T
	dir   string
	path  string // with an ssh that reaches the hosts
	hosts map[string]*machine.Machine
}

func newTeam(t *testing.T) *team {
	t.Helper()
	machine.Need(t)
	steady.NeedPrograms(t, "git", "curl")
	w := &team{t: t, dir: t.TempDir(), path: "PATH=" + os.Getenv("PATH"), hosts: map[string]*machine.Machine{}}
	example, err := filepath.Abs(exampleGitHub)
	harness.NoError(t, err)
	bin, err := harness.Binary()
	harness.NoError(t, err)
	w.sh(0, ".", `mkdir bin; ln -s "$BIN" bin/golem; printf '#!/bin/sh\ncat "$5"\n' >bin/gh; chmod +x bin/gh
git config --global user.name team; git config --global user.email team@example.org; git config --global init.defaultBranch main
git init --bare origin; git clone origin ada; cd ada; cp -r "$EXAMPLE" .; printf %s "$SCROLL" >main.hcl; golem add pull
echo 'group "all" { scroll = "." }' >golem.hosts.hcl`, "BIN="+bin, "EXAMPLE="+example, "SCROLL="+teamScroll)
	return w
}

// join boots a host, and adds it to ada's inventory.
func (w *team) join(name string) {
	w.hosts[name] = machine.Boot(w.t, "--bind-ro="+w.dir+"/origin:/srv/origin")
	w.hosts[name].Sh("echo " + name + " >/etc/hostname; hostname " + name + "; apt-get install -y -qq --no-install-recommends git")
	w.path = reachable(w.t, w.hosts)
	w.sh(0, "ada", `printf '\nhost "`+name+`" {}\n' >>golem.hosts.hcl`)
}

// sh runs a script in a directory of the team, wants an exit code, and returns all output.
func (w *team) sh(code int, dir, script string, env ...string) string {
	w.t.Helper()
	cmd := exec.Command("bash", "-eo", "pipefail", "-c", script)
	cmd.Dir = filepath.Join(w.dir, dir)
	cmd.Env = append([]string{"HOME=" + w.dir, strings.Replace(w.path, "=", "="+w.dir+"/bin:", 1)}, env...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code {
		w.t.Fatalf("%s: %v, want exit %d\n%s", script, err, code, out)
	}
	return string(out)
}

// job runs the commands of a job of the workflow in a new clone.
func (w *team) job(code int, name string) string {
	w.t.Helper()
	script := []string{`rm -rf ci; git clone -q origin ci; export GOLEM_URL=file://$PWD/bin/golem GOLEM_SHA256=$(sha256sum <bin/golem | cut -c-64); cd ci`}
	temp := w.t.TempDir()
	env := []string{"HOME=" + temp, "RUNNER_TEMP=" + temp, "GITHUB_PATH=" + temp + "/path", "GITHUB_ENV=" + temp + "/env", "KNOWN_HOSTS=made-up"}
	for _, step := range readWorkflow(w.t).Jobs[name].Steps {
		if step.Run == "golem test" { // this machine has no podman; e2e/sandbox runs that command in the example, without a key
			continue
		}
		script = append(script, step.Run)
		for variable := range step.Env {
			env = append(env, variable+"=made-up")
		}
	}
	return w.sh(code, ".", strings.Join(script, "\n"), env...)
}

// merge pushes a release from ada's clone. The commit's subject is the release.
func (w *team) merge(release string) {
	w.t.Helper()
	w.sh(0, "ada", "echo "+release+" >release; git add -A; git commit -qm "+release+"; git push -q origin main")
}

// isTrue wants the status of each host in words: the subject of its commit, and its problems. A host without drift must
// have that commit's release.
func (w *team) isTrue(code int, wants ...string) {
	w.t.Helper()
	var status struct {
		Hosts []struct {
			Host   string
			Result struct {
				Paused  any
				Scrolls []struct {
					Commit  string
					Drift   []any
					LastRun struct{ Failed bool } `json:"last_run"`
				}
			}
		}
	}
	text := w.sh(code, "ada", "golem --on @all status --json 2>/dev/null")
	harness.NoError(w.t, json.Unmarshal([]byte(text), &status))
	var got []string
	for _, h := range status.Hosts {
		words := "away"
		for _, s := range h.Result.Scrolls {
			words = strings.TrimSpace(w.sh(0, "ada", "git log -1 --format=%s "+s.Commit))
			if len(s.Drift) == 0 {
				w.hosts[h.Host].Holds("/etc/release", words+"\n")
			} else {
				words += " drift"
			}
			if s.LastRun.Failed {
				words += " failed"
			}
		}
		if h.Result.Paused != nil {
			words += " paused"
		}
		got = append(got, words)
	}
	if strings.Join(got, ", ") != strings.Join(wants, ", ") {
		w.t.Fatalf("the status is %q, want %q\n%s", got, wants, text)
	}
}

func TestATeamsWeek(t *testing.T) {
	t.Parallel()
	w := newTeam(t)
	for _, name := range []string{"web1", "web2", "web3"} {
		w.join(name)
	}
	web1, web2, web3 := w.hosts["web1"], w.hosts["web2"], w.hosts["web3"]

	t.Log("a good merge")
	w.merge("one")
	w.job(0, "validate")
	harness.Says(t, w.job(0, "plan"), "file:/etc/release")
	w.job(0, "apply")
	w.job(0, "status")
	w.isTrue(0, "one", "one", "one")
	w.sh(0, ".", "git clone -q origin bob")

	t.Log("a bad merge stops at the first host")
	w.merge("bad")
	harness.Says(t, w.job(3, "apply"), "Skipped, because web1 failed: web2, web3.")
	w.isTrue(3, "one failed", "one", "one")
	w.merge("two")
	w.job(0, "apply")
	w.isTrue(0, "two", "two", "two")

	t.Log("a rollback and an emergency edit last while the timer runs")
	w.sh(0, "bob", "golem --on web1 rollback --auto-approve; golem --on web2 pause 'edited by hand'")
	web2.Write("/etc/release", "by hand\n")
	web1.Sh("! systemctl start golem-pull")
	web2.Sh("systemctl start golem-pull")
	web3.Sh("systemctl start golem-pull")
	web2.Holds("/etc/release", "by hand\n")
	w.isTrue(3, "one failed", "two drift paused", "two")
	t.Log(w.job(3, "status"))

	t.Log("an old checkout is refused")
	harness.Says(t, w.sh(3, "bob", "golem --on web3 apply --auto-approve --ff-only"), "--ff-only")
	w.isTrue(3, "one failed", "two drift paused", "two")

	t.Log("a host that is away catches up by its timer")
	w.sh(0, "bob", "golem --on web2 resume")
	w.merge("three")
	web3.Sh("mv /root/.ssh/authorized_keys /root/keys")
	w.job(3, "apply")
	web1.Holds("/etc/release", "one\n") // --rollback-all begins only if it can plan every host
	w.sh(0, "ada", "golem --on web1,web2 apply --auto-approve --ff-only --no-repeat --batch 1 --rollback-all")
	w.isTrue(3, "three", "three", "away")
	web3.Sh("mv /root/keys /root/.ssh/authorized_keys; systemctl start golem-pull")
	harness.Says(t, w.job(3, "status"), "golem-pull.service") // web1's unit is failed until its next run
	web1.Sh("systemctl start golem-pull")
	w.isTrue(0, "three", "three", "three")

	t.Log("the hosts come to trust a fourth")
	w.join("web4")
	w.merge("four")
	w.job(0, "apply")
	web1.Connect(w.hosts["web4"])
	const login = "ssh -o BatchMode=yes -o HostKeyAlias=web1 " + machine.HostAddress + " hostname"
	web1.Sh("systemctl start ssh")
	w.hosts["web4"].Sh("! " + login)
	w.sh(0, "ada", "golem --on @all output --save")
	w.merge("five")
	w.job(0, "apply")
	harness.Says(t, w.hosts["web4"].Sh(login), "web1")
	w.isTrue(0, "five", "five", "five", "five")
}
