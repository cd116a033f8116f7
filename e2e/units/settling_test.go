package units

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
)

// A watchedNginx is a host with nginx, on which golem's calls of systemctl are logged.
type watchedNginx struct{ *machine.Machine }

func (h watchedNginx) declare(policy, site, more string) {
	h.Declare(fmt.Sprintf(`policy {
%s
}
file "/etc/nginx/conf.d/site.conf" { content = %q }
service "nginx" { reload_on = ["/etc/nginx"] }
%s`, policy, site, more))
}

// run runs golem, and returns its output and the number of its looks at nginx between the last reload and the checks of the host.
func (h watchedNginx) run(code int, command string) (said string, looks int) {
	h.T.Helper()
	h.Write("/root/calls", "")
	a := h.Golem(code, command, "--auto-approve", machine.Site)
	calls := h.Read("/root/calls")
	inWatch, _, _ := strings.Cut(calls[strings.LastIndex(calls, " reload ")+1:], " list-units ")
	return strings.Join(strings.Fields(a.Stdout+a.Stderr), " "), strings.Count(inWatch, "systemctl show ")
}

func TestTheWatchOfAKnownServerEndsOnceItHasSettled(t *testing.T) {
	t.Parallel()
	if runtime.GOARCH != "amd64" {
		t.Skip("other processors get the full watch")
	}
	h := watchedNginx{machine.ServerHost(t)}
	h.Sh("DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends nginx >/dev/null; systemctl start nginx")
	// golem flushes the journal only for units that have settled.
	for _, program := range []string{"systemctl", "journalctl"} {
		h.Write("/usr/local/bin/"+program, "#!/bin/sh\necho \"$0 $*\" >>/root/calls\nexec /bin/"+program+" \"$@\"\n")
		h.Must("chmod", "+x", "/usr/local/bin/"+program)
	}
	site := func(port int, answer string) string {
		return fmt.Sprintf("server { listen %d; return 200 %s; }", port, answer)
	}
	check := func(port int, answer string) string {
		return fmt.Sprintf("check \"http\" {\n  url = \"http://127.0.0.1:%d/\"\n  contains = %q\n}\n", port, answer)
	}
	endsEarly := func(code int, command string, wants ...string) {
		t.Helper()
		said, looks := h.run(code, command)
		hasSettled := strings.Contains(h.Read("/root/calls"), "journalctl --sync")
		wantLooks := map[int]int{0: 2, 3: 4}[code] // at the start and at the end; an undo also reads its result back
		if !hasSettled || looks != wantLooks || strings.Contains(said, "no cache answers") {
			t.Errorf("%s does not end early:\n%s\n%s", command, said, h.Read("/root/calls"))
		}
		for _, want := range wants {
			if !strings.Contains(said, want) {
				t.Errorf("golem does not say %q:\n%s", want, said)
			}
		}
	}

	t.Log("a written stays_up runs in full")
	h.declare(`stays_up = "1s"`, site(8001, "one"), "")
	if said, _ := h.run(0, "apply"); strings.Contains(h.Read("/root/calls"), "--sync") || !strings.Contains(said, "opened 8001/tcp") {
		t.Errorf("golem has sampled nginx, or names no port:\n%s", said)
	} else if strings.Contains(said, "or is stable") {
		t.Errorf("golem announces an early end:\n%s", said)
	}

	t.Log("a change, its check, a rollback and an undo end early, and the report has the ports")
	h.declare("", site(8002, "two"), check(8002, "two"))
	endsEarly(0, "apply", "opened 8002/tcp", "closed 8001/tcp", "has stayed up for 3s, or is stable")
	h.declare("", site(8003, "three"), "")
	endsEarly(0, "apply")
	endsEarly(0, "rollback", "opened 8002/tcp")
	h.declare("retry { max_attempts = 1 }", site(8002, "wrong"), check(8002, "two"))
	endsEarly(3, "apply", "rolled back")

	t.Log("a cache must not answer a check, of the same scroll or of another")
	cached := func(upstream int) string {
		return site(8004, "two") + fmt.Sprintf(`upstream app { server 127.0.0.1:%d; }
proxy_cache_path /var/cache/app keys_zone=app:1m;
server { listen 8002; location / { proxy_pass http://app; proxy_cache app; proxy_cache_valid 2s; } }`, upstream)
	}
	watchesInFull := func(code int) {
		t.Helper()
		if said, _ := h.run(code, "apply"); strings.Contains(h.Read("/root/calls"), "--sync") {
			t.Errorf("the watch ends early:\n%s", said)
		}
	}
	h.declare("", cached(8004), check(8002, "two"))
	watchesInFull(0)
	h.declare("retry { max_attempts = 1 }", cached(8005), check(8002, "two"))
	watchesInFull(3)
	h.declare("", cached(8004)+"# without a check", "")
	h.run(0, "apply")
	h.declare("", cached(8004), "")
	endsEarly(0, "apply")
	h.Write("/root/other.hcl", "name = \"other\"\nfile \"/srv/other\" { content = \"x\" }\n"+check(8002, "two"))
	h.Golem(0, "apply", "--auto-approve", "/root/other.hcl")
	h.declare("", cached(8004)+"# with another scroll's check", "")
	watchesInFull(0)
	h.Golem(0, "destroy", "--auto-approve", "/root/other.hcl")

	t.Log("a reload that opens no file keeps its warning")
	h.Sh(`mkdir /run/systemd/system/nginx.service.d; cd /run/systemd/system/nginx.service.d
printf '[Service]\nExecReload=\nExecReload=/bin/true\n' >idle.conf; systemctl daemon-reload`)
	h.declare("", site(8002, "four"), "")
	if said, _ := h.run(3, "apply"); !strings.Contains(said, "did not open") {
		t.Errorf("golem does not warn:\n%s", said)
	}
}
