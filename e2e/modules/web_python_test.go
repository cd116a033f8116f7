package modules

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// greeter is an application that says a word, and the version of a package that it requires.
func greeter(word string) string {
	return `import os, greeting
from http.server import BaseHTTPRequestHandler, HTTPServer
class Page(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(f"` + word + ` {greeting.version}".encode())
HTTPServer(("127.0.0.1", int(os.environ["PORT"])), Page).serve_forever()
`
}

func TestAnApplicationFollowsItsCodeAndABadCommitIsUndone(t *testing.T) {
	m := bootWhole(t)
	const repository, venv = "/srv/repo/shop", "/opt/python-app/shop/venv"
	addWheel(m, "greeting", "1")
	addWheel(m, "greeting", "2")
	addWheel(m, "spare", "1")
	commit(m, repository, map[string]string{"app.py": greeter("first"), "requirements.txt": "greeting==1\n-r more/base.txt\n", "more/base.txt": "spare\n"})
	found := m.Print()
	declare := func(more ...string) {
		m.Declare(use(m, "app", "python-app", append(more, `name = "shop"`, `repository = "`+repository+`"`, `command = ["python", "app.py"]`, "port = 8000", `health = "/"`,
			`before_start = [["python", "-c", "import os; open(os.environ['HOME'] + '/note', 'w').write('<100% $HOME>')"]]`)...))
	}
	says := func(want string) {
		t.Helper()
		answers(m, 8000, "localhost", "/", want)
	}
	declare()
	m.Apply()
	m.Settled()
	says("first 1")
	m.Holds("/var/lib/shop/note", "<100% $HOME>")

	m.Sh("mv /srv/repo/wheels /srv/repo/away") // new code alone needs no pip
	commit(m, repository, map[string]string{"app.py": greeter("second")})
	m.Apply()
	says("second 1")
	m.Sh("mv /srv/repo/away /srv/repo/wheels")

	// The unit changes, too, and its code needs the new requirements to start.
	commit(m, repository, map[string]string{"app.py": "import greeting; assert greeting.version == '2'\n" + greeter("third"), "requirements.txt": "greeting==2\n"})
	declare(`env = { NEW = "1" }`)
	m.Apply()
	m.Settled()
	says("third 2")
	harness.Says(t, m.Run(venv+"/bin/python", "-c", "import spare").Stderr, "No module named 'spare'")

	declare(`env = { NEW = "1" }`, machine.OneAttempt)
	commit(m, repository, map[string]string{"requirements.txt": "greeting==3\n"})
	harness.Says(t, m.ApplyFails(3), "No matching distribution found for greeting==3")
	says("third 2")
	commit(m, repository, map[string]string{"requirements.txt": "greeting==1\n"})
	harness.Says(t, m.ApplyFails(3), "AssertionError")
	says("third 2")

	// A new environment alone restarts the application.
	commit(m, repository, map[string]string{"requirements.txt": "greeting==2\n"})
	m.Apply()
	pid := m.PID("shop")
	m.Sh("rm " + venv + "/bin/python")
	m.Apply()
	m.Settled()
	if m.PID("shop") == pid {
		t.Error("the application runs on in its old environment")
	}

	m.Golem(0, "rollback", "--auto-approve", "--name", "web", "--to", "2")
	says("second 1")

	m.Sh("rm /var/lib/shop/note")
	m.Destroy()
	m.SameButTimes("after destroy", found)
}

func TestAnApplicationComesFromAnArchiveAndItsFilesStay(t *testing.T) {
	m := bootWhole(t)
	for _, version := range []string{"1", "2"} {
		m.Write("/root/code/worker.py", "import os, time\nopen(os.environ['HOME'] + '/done', 'a').write('"+version+"')\ntime.sleep(9999)\n")
		m.Declare(use(m, "app", "python-app", `name = "worker"`, `archive = { source = "worker-`+version+`.tar.gz", strip = 1 }`,
			"requirements = null", `command = ["python", "worker.py"]`))
		m.Must("tar", "-C", "/root", "-czf", machine.Site+"/worker-"+version+".tar.gz", "code")
		m.Apply()
		m.Settled()
	}
	harness.Says(t, m.Destroy().Stdout, "/var/lib/worker")
	m.Holds("/var/lib/worker/done", "12")
	if m.Exists("/srv/worker") || m.Exists("/opt/python-app") {
		t.Error("the code or its environment stays")
	}
}
