package runs

import (
	"encoding/json"
	"fmt"
	"html"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/internal/samples"
	"golem/e2e/steady"
)

// TestASensitiveValueShowsNowhere puts a secret into each text argument of each kind, and reads all that golem prints in
// runs that work and that fail. No other user can read the secret in a file or an argument list, unless the scroll says so.
func TestASensitiveValueShowsNowhere(t *testing.T) {
	t.Parallel()
	harness.NeedStrace(t)
	m := machine.BootPodman(t)
	all := samples.All(t)
	samples.SetUp(m, all...)
	server := m.LoopbackServer(http.NotFound)
	server.Start()
	cases := append(secretCases(m, all), otherSecretCases(server.Listener.Addr().String())...)
	m.Write("/etc/golem/golem.hcl", "policy {\n retry { max_attempts = 1 }\n}\n")
	m.Write("/etc/apt/apt.conf.d/no-retries", "Acquire::Retries \"0\";\n")
	m.Sh("touch /dev/shm/began")
	for _, c := range cases {
		if c.setup != "" {
			m.Sh(strings.ReplaceAll(c.setup, "SECRET", c.secret()))
		}
		if c.sample == "apt" && c.works {
			m.Repo(samples.Package("3.0+" + c.secret()))
		}
	}
	var rounds []*secretRound
	for _, c := range cases {
		if (&secretRound{m, []secretCase{c}}).refused() {
			continue
		}
		at := slices.IndexFunc(rounds, func(r *secretRound) bool {
			return !slices.ContainsFunc(r.cases, func(other secretCase) bool { return other.sample == c.sample || other.tree != c.tree })
		})
		if at < 0 {
			at, rounds = len(rounds), append(rounds, &secretRound{m: m})
		}
		rounds[at].cases = append(rounds[at].cases, c)
	}
	var exposed []string
	prepared := openSecrets(m)
	for i, r := range rounds {
		if i%steady.Every(4) == 0 { // beside the cases that fail by themselves, every leaf fails at its end
			r.declare(`check "command" { run = ["false"] }`)
			r.golem([]int{3}, "apply", "--auto-approve", machine.Site)
		}
		exposed = append(exposed, r.run(prepared)...)
	}
	for _, control := range meantExposures {
		if !slices.Contains(exposed, control) {
			t.Errorf("the search does not find %s, only %v", control, exposed)
		}
	}
	t.Logf("%d cases in %d rounds; exposed: %v", len(cases), len(rounds), exposed)
}

// meantExposures are the cases that publish their own secrets.
var meantExposures = []string{"opener.content", "leaker.env"}

// A secretRound is a scroll with cases of different samples, each in a leaf of its own.
type secretRound struct {
	m     *machine.Machine
	cases []secretCase
}

// declare writes the scroll and its variables. more stands at the end of each leaf.
func (r *secretRound) declare(more string) {
	var scroll, vars strings.Builder
	for i, c := range r.cases {
		text := fmt.Sprintf("variable \"v%d\" { sensitive = true }\n%sscroll %q {\n%s%s\n}\n", i, c.data, c.sample, c.block, more)
		text = strings.ReplaceAll(text, "$SECRET", `${"$"}SECRET`)
		scroll.WriteString(strings.ReplaceAll(text, "SECRET", fmt.Sprintf("${var.v%d}", i)))
		fmt.Fprintf(&vars, "v%d = %q\n", i, c.secret())
	}
	r.m.Declare(scroll.String())
	r.m.Write(machine.Site+"/secret.auto.vars.hcl", vars.String())
}

func (r *secretRound) argv(args []string) []string {
	if r.cases[0].tree {
		args = append(args, samples.TreeArgs...)
	}
	return append([]string{"golem"}, args...)
}

// golem runs golem, and wants one of some exit codes and no secret in its output.
func (r *secretRound) golem(codes []int, args ...string) harness.Answer {
	return r.checked(r.m.Run(r.argv(args)...), codes, args)
}

func (r *secretRound) checked(a harness.Answer, codes []int, args []string) harness.Answer {
	said := a.Stdout + a.Stderr
	if !slices.Contains(codes, a.Code) {
		r.m.T.Fatalf("%v: golem %v exits %d:\n%s", r.cases, args, a.Code, said[max(0, len(said)-6000):])
	}
	for _, c := range r.cases {
		for _, form := range append(harness.Forms(c.secret()), c.secret()[1:10], c.secret()[7:]) {
			if at := strings.Index(said, form); at >= 0 {
				r.m.T.Errorf("%s shows in golem %v: …%s", c, args, said[max(0, at-200):at+len(form)])
				break
			}
		}
	}
	return a
}

// traced is golem under strace. It also returns the argument lists of all programs that ran.
func (r *secretRound) traced(codes []int, args ...string) (a harness.Answer, programs string) {
	m, log := r.m, filepath.Join(r.m.T.TempDir(), "programs")
	// strace outlives golem while a container runs, so it is detached (-D) and holds no pipe.
	inner := m.Command(append([]string{"sh", "-c", `umask 077; exec >/root/out 2>/root/err; umask 022; exec "$@"`, "sh"}, r.argv(args)...)...)
	cmd := exec.Command("strace", append([]string{"-D", "-f", "--seccomp-bpf", "-e", "trace=execve", "-e", "signal=none", "-s", "4096", "-o", log}, inner.Args...)...)
	cmd.Env = inner.Env
	if err := cmd.Run(); cmd.ProcessState == nil {
		m.Check(err)
	}
	text, err := os.ReadFile(log)
	m.Check(err)
	return r.checked(harness.Answer{Stdout: m.Read("/root/out"), Stderr: m.Read("/root/err"), Code: cmd.ProcessState.ExitCode()}, codes, args), string(text)
}

// refused reports whether the round's only case cannot be planned. It reads that refusal in every format.
func (r *secretRound) refused() bool {
	r.declare("")
	plan := r.golem([]int{0, 1}, "plan", machine.Site)
	if plan.Code == 0 {
		return false
	}
	if r.cases[0].works {
		harness.Says(r.m.T, plan.Stderr, "has a secret, which every user of the host could read")
	}
	if r.golem([]int{0, 1}, "validate", "--json", machine.Site).Code == 0 { // the host refuses it, not the language
		r.golem([]int{1}, "apply", "--auto-approve", "--json", machine.Site)
	}
	return true
}

// run plans, applies and destroys the round. It returns the cases that other users could read. prepared are the
// places where the test itself has put secrets.
func (r *secretRound) run(prepared []string) (exposed []string) {
	t, ok := r.m.T, []int{0}
	r.declare("")
	r.planInEachFormat()
	a, programs := r.traced([]int{0, 3}, "apply", "--auto-approve", "--json", "--verbose", machine.Site)
	var report struct {
		Leaves []struct {
			Leaf, Outcome string
			Failures      any
		}
	}
	r.m.Check(json.Unmarshal([]byte(a.Stdout[strings.LastIndex(strings.TrimSpace(a.Stdout), "\n")+1:]), &report))
	for _, leaf := range report.Leaves {
		if leaf.Outcome != "settled" && slices.ContainsFunc(r.cases, func(c secretCase) bool { return c.sample == leaf.Leaf && c.works }) {
			t.Errorf("%v: a leaf that should work fails: %v", r.cases, leaf)
		}
	}
	places := slices.DeleteFunc(openSecrets(r.m), func(place string) bool { return slices.Contains(prepared, place) })
	r.golem(ok, "state", "export")
	r.golem(ok, "show")
	r.golem(ok, "show", "--log")
	_, undone := r.traced(ok, "destroy", "--auto-approve", "--json", "--name", "web")
	places = append(places, strings.Split(programs+undone, "\n")...)
	for _, c := range r.cases {
		if at := slices.IndexFunc(places, func(place string) bool { return strings.Contains(place, c.secret()) }); at >= 0 {
			if exposed = append(exposed, c.String()); !slices.Contains(meantExposures, c.String()) {
				t.Errorf("%s is open: %.300s", c, places[at])
			}
		}
	}
	return exposed
}

// planInEachFormat wants no secret, and each warning, in every format of the plan.
func (r *secretRound) planInEachFormat() {
	var plan struct {
		Warnings []struct{ Key, Message string }
	}
	r.m.Check(json.Unmarshal([]byte(r.golem([]int{0}, "plan", "--json", machine.Site).Stdout), &plan))
	for _, format := range []string{"--verbose", "--html", "--markdown"} {
		text := html.UnescapeString(r.golem([]int{0}, "plan", format, machine.Site).Stdout)
		for _, w := range plan.Warnings {
			harness.Says(r.m.T, text, w.Key+" "+w.Message)
		}
	}
}

// openSecrets lists, as "place:secret", the secrets that the user nobody can read in new files, links and argument lists.
func openSecrets(m *machine.Machine) []string {
	const search = `secret='zq[0-9a-f]\{14\}'
find /etc /home /opt /run /srv /tmp /usr/local /var -cnewer /dev/shm/began \( -type l -printf '%p:%l\n' -o -type f -exec grep -aoH "$secret" {} + \)
grep -aoH "$secret" /proc/[0-9]*/cmdline`
	// The exit code says nothing, since closed files are errors. The law's controls show that the search works.
	found := m.Run("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "env", "-C", "/", "sh", "-c", search).Stdout
	return strings.Split(strings.ReplaceAll(found, "-:", ":"), "\n") // /etc/passwd- counts as /etc/passwd
}
