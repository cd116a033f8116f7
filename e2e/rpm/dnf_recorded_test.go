package rpm

import (
	"encoding/json"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const (
	answersFile = "../../reconcilers/testkit/fakednf/testdata/answers.txtar"
	driverDir   = "../../reconcilers/system/libdnf/"
	// The recording has these in place of the key's fingerprint and id, which each cached tree draws anew.
	recordedFingerprint, recordedID = "AAAABBBBCCCCDDDDEEEEFFFF000011110123ABCD", "0123abcd"

	// printState prints what fakednf.Host.Print does.
	printState = `{
dnf -q --disablerepo='*' repoquery --installed --qf '%{name}-%{evr} %{reason}' | grep -v toy-release || true
rpm -qa --qf '%{NAME}\n' gpg-pubkey
for f in $(find /etc/shop /usr/share/shop /usr/share/toys -type f ! -name key 2>/dev/null); do echo "$f:" $(cat $f); done
} | LC_ALL=C sort`
)

var (
	armor = regexp.MustCompile(`"armor": "[^"]*"`)
	// newUsers is the output of shop's scriptlet, which depends on the host's accounts.
	newUsers = regexp.MustCompile(`, "output": \[[^]]*Creating user[^]]*\]`)
)

// TestTheRecordedAnswersAreThoseOfTheRealDnf sends the recorded requests to golem's driver. The laws' simulated dnf is held to the same file.
func TestTheRecordedAnswersAreThoseOfTheRealDnf(t *testing.T) {
	t.Parallel()
	machine.OnEachRPMHost(t, testRecordedAnswers)
}

func testRecordedAnswers(t *testing.T, m *machine.Machine) {
	recorded, err := txtar.ParseFile(answersFile)
	m.Check(err)
	var driver []byte
	for _, name := range []string{"driver.py", "downloads.py", "keys.py"} {
		part, err := os.ReadFile(driverDir + name)
		m.Check(err)
		driver = append(driver, part...)
	}
	fingerprint := strings.TrimSpace(m.Sh("mkdir /root/kept; gpg --show-keys --with-colons " + machine.ToyKey + " 2>/dev/null | grep ^fpr | cut -d: -f10"))
	toReal := strings.NewReplacer(`"the toys' key"`, strconv.Quote(m.Read(machine.ToyKey)), "KEPT", "/root/kept", `{"verb"`, `{"patience":0,"verb"`)
	toRecorded := strings.NewReplacer(fingerprint, recordedFingerprint, strings.ToLower(fingerprint[32:]), recordedID)
	for i, step := range recorded.Files {
		if files, isEdit := strings.CutPrefix(step.Name, "append mine to "); isEdit {
			m.Sh("echo mine | tee -a " + files)
			continue
		}
		request, err := json.Marshal(toReal.Replace(step.Name))
		m.Check(err)
		m.Write("/root/call.py", string(driver)+"\nmain("+string(request)+")\n")
		reply := strings.ReplaceAll(m.Must("python3", "-I", "/root/call.py"), "/root/kept", "KEPT")
		text := armor.ReplaceAllString(newUsers.ReplaceAllString(toRecorded.Replace(reply), ""), `"armor": "the toys' key"`) + "\n"
		if strings.HasPrefix(step.Name, `{"verb":"run"`) {
			text += m.Sh(printState)
		}
		if recorded.Files[i].Data = []byte(text); !*harness.Update && text != string(step.Data) {
			t.Errorf("%s: dnf now says\n%s\nand not\n%s", step.Name, text, step.Data)
		}
	}
	if *harness.Update {
		m.Check(os.WriteFile(answersFile, txtar.Format(recorded), 0o644))
	}
}
