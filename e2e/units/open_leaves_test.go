package units

import (
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// versionServer takes a port and a version. It needs a moment to listen, and then answers with the version. The version
// "bad" exits soon afterwards.
const versionServer = `use IO::Socket::INET;
my ($port, $version) = @ARGV;
$SIG{PIPE} = "IGNORE";
select undef, undef, undef, 0.3;
my $server = IO::Socket::INET->new(LocalAddr => "127.0.0.1:$port", Listen => 99, ReuseAddr => 1) or die;
alarm 1 if $version eq "bad";
while (my $client = $server->accept) { print $client $version }
`

// replicaClient asks two replicas in turn, and notes each time that neither has answered twice in a row.
const replicaClient = `use IO::Socket::INET;
sub answers { my $server = IO::Socket::INET->new("127.0.0.1:$_[0]"); $server && <$server> }
sub note { open my $log, ">>", $_[0] or die; print $log "." }
while (1) {
  note answers(8001) || answers(8002) || answers(8001) || answers(8002) ? "/run/answered" : "/run/unanswered";
  select undef, undef, undef, 0.03;
}
`

func serverLeaf(n int, program, version, more string) string {
	return fmt.Sprintf(`scroll "s%d" {
  process "s%[1]d" {
    command = [%q, "/srv/server.pl", "800%[1]d", %[3]q]
    restart = "no"
  }
  %s
}
`, n, program, version, more)
}

// wantVersions fails unless the servers from port 8001 on come to answer with these versions.
func wantVersions(m *machine.Machine, versions ...string) {
	m.T.Helper()
	for i, version := range versions {
		m.Until(fmt.Sprintf("s%d has the version %s", i+1, version), func() bool {
			return m.Run("bash", "-c", fmt.Sprintf("cat </dev/tcp/127.0.0.1/%d", 8001+i)).Stdout == version
		})
	}
}

// applyUntil starts an apply, and returns when it has printed a text.
func applyUntil(m *machine.Machine, text string) *exec.Cmd {
	m.T.Helper()
	run := m.Start("golem", "apply", "--auto-approve", machine.Site)
	m.Until("golem says "+text, func() bool { return strings.Contains(fmt.Sprint(run.Stdout), text) })
	return run
}

func TestOneOfTwoReplicasAlwaysAnswers(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Write("/srv/server.pl", versionServer)
	m.Write("/srv/client.pl", replicaClient)
	declare := func(version, inSecond string) {
		m.Declare("policy {\n  retry { max_attempts = 2 }\n}\n" + serverLeaf(1, "/usr/bin/perl", version, "") + serverLeaf(2, "/usr/bin/perl", version, inSecond))
	}
	declare("1", "")
	m.Apply()
	wantVersions(m, "1", "1")
	m.Must("systemd-run", "--unit=client", "perl", "/srv/client.pl")
	after := func(what string, versions ...string) {
		t.Helper()
		wantVersions(m, versions...)
		if m.Active("client") != "active" || !m.Exists("/run/answered") || m.Exists("/run/unanswered") {
			t.Fatalf("during %s, the client is %s, or gets no answer", what, m.Active("client"))
		}
		m.Must("rm", "/run/answered")
	}

	declare("2", "")
	m.Apply()
	after("a good release", "2", "2")
	m.Golem(0, "rollback", "--auto-approve")
	after("a rollback", "1", "1")

	declare("bad", "")
	m.ApplyFails(3)
	after("a bad release", "1", "1")

	declare("3", "")
	m.Apply("--confirm-within", "1h")
	m.Golem(0, "recover", "--unconfirmed")
	after("an automatic rollback", "1", "1")

	const holds = `check "command" {
    run     = ["sh", "-c", "while [ -e /run/hold ]; do sleep 0.1; done"]
    timeout = "10m"
  }`
	for version, signal := range map[string]syscall.Signal{"4": syscall.SIGINT, "5": syscall.SIGKILL} {
		m.Write("/run/hold", "")
		declare(version, holds)
		run := applyUntil(m, "s2: checking")
		m.Signal(run, signal)
		m.Must("rm", "/run/hold")
		if signal == syscall.SIGKILL {
			m.Golem(0, "recover")
		} else if err := run.Wait(); run.ProcessState.ExitCode() != 130 {
			t.Fatalf("after an interrupt: %v\n%s", err, run.Stdout)
		}
		after("the undo after "+signal.String(), version, "1")
	}
}

// recoversOpenLeaves kills a change of eight different servers while all their leaves are open, and recovers with a golem.
func recoversOpenLeaves(m *machine.Machine, golem string) (said string) {
	m.Write("/srv/server.pl", versionServer)
	m.Sh("for n in 1 2 3 4 5 6 7 8; do cp /usr/bin/perl /srv/perl$n; done")
	declare := func(version, staysUp string) {
		text := fmt.Sprintf("policy { stays_up = %q }\n", staysUp)
		for n := 1; n <= 8; n++ {
			text += serverLeaf(n, fmt.Sprint("/srv/perl", n), version, "")
		}
		m.Declare(text)
	}
	old := strings.Fields(strings.Repeat("old ", 8))
	declare("old", "0s")
	m.Apply()
	wantVersions(m, old...)

	declare("new", "1h")
	run := applyUntil(m, "s8: waiting until s8.service has stayed up")
	m.Signal(run, syscall.SIGKILL)
	said = m.Must(golem, "recover")
	wantVersions(m, old...)
	m.Golem(0, "state", "check")
	declare("old", "0s")
	m.Settled()
	return strings.Join(strings.Fields(said), " ")
}

func TestDifferentServersShareAWatchAndARecoveryNamesTheirLeaves(t *testing.T) {
	t.Parallel()
	harness.Says(t, recoversOpenLeaves(machine.Boot(t), "golem"), "8 of its glyphs in s1, s2, s3, s4, s5, s6, s7 and s8 undone")
}

func TestAReleasedGolemRecoversSeveralOpenLeaves(t *testing.T) {
	t.Parallel()
	machine.NeedReleased(t)
	m := machine.Boot(t)
	m.CopyIn(machine.ReleasedGolem(t, "914d66eb"), "/root/released")
	m.Must("chmod", "+x", "/root/released")
	harness.Says(t, recoversOpenLeaves(m, "/root/released"), "8 of its glyphs")
}
