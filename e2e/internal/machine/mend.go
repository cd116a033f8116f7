package machine

import (
	"hash/crc32"
	"regexp"
	"slices"
	"strings"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

// listDirs lists the directories in which programs keep their files, without those of golem and the package tools.
const listDirs = `find /etc /home /opt /srv /usr/local/lib /var/backups /var/lib /var/www -maxdepth 2 -type d 2>/dev/null |
	grep -vE '^/var/lib/(golem|apt|dpkg|ucf|systemd|docker|containerd|containers)|/\.git' | sort`

// writeAndFail writes a file into each new directory, once, and lists those files in /run/mend/written.
const writeAndFail = `if [ ! -e /run/mend/written ]; then
	` + listDirs + ` | comm -13 /run/mend/dirs - | while read -r dir; do
		echo "# written to $dir/.own" >"$dir/.own" && echo "$dir/.own"
	done >/run/mend/written
fi
echo the drawn step fails >&2
exit 1
`

const (
	failingCommand = "command \"fails\" {\nrun = [\"sh\", \"/run/mend/fail\"]\nretry = false\n}\n"
	// A check runs only if its leaf changes something.
	failingCheck = "file \"/etc/mend-changed\" { content = \"\" }\ncheck \"command\" {\nrun = [\"sh\", \"/run/mend/fail\"]\n}\n"
)

// labelledBlock matches the first line of a block with a label.
var labelledBlock = regexp.MustCompile(`(?m)^ *([a-z_]+) "[^\n]*" \{`)

// FailMendApply holds the declared scroll to a law. A run fails at a drawn step in one of the scroll's files, after a program has
// written into all new directories. Then the scroll without that step applies, also after a destroy and another failure, and a
// destroy can be rolled back. Each time the next plan is empty, and none of the program's files is lost.
func (m *Machine) FailMendApply(file string, kinds []string) {
	m.T.Helper()
	mended := m.Read(file)
	glyphs := slices.DeleteFunc(labelledBlock.FindAllStringSubmatchIndex(mended, -1), func(at []int) bool {
		return !slices.Contains(kinds, mended[at[2]:at[3]])
	})
	random := steady.Rand(m.T, uint64(crc32.ChecksumIEEE([]byte(m.T.Name()))))
	failAndMend := func() {
		m.T.Helper()
		i, step := random.IntN(len(glyphs)), failingCheck // a check fails after the last step of its leaf
		if i > 0 && random.IntN(2) == 0 {
			step = failingCommand
		}
		m.T.Logf("before %s, this fails:\n%s", mended[glyphs[i][0]:glyphs[i][1]], step)
		m.Write(file, mended[:glyphs[i][0]]+step+mended[glyphs[i][0]:])
		said := m.ApplyFails(3)
		harness.Says(m.T, said, "the drawn step fails")
		if strings.Contains(said, "state forget") {
			m.T.Errorf("an undo is pending:\n%s", said)
		}
		m.Write(file, mended)
		m.Apply()
		m.Settled()
	}
	m.Sh("rm -rf /run/mend; mkdir /run/mend; " + listDirs + " >/run/mend/dirs")
	m.Write("/run/mend/fail", writeAndFail)
	failAndMend()
	m.Destroy()
	m.Apply()
	m.Settled()
	m.Destroy()
	m.Golem(0, "rollback", "--auto-approve", "--name", "web")
	m.Settled()
	m.Destroy()
	failAndMend()
	m.wantWrittenFiles()
}

// wantWrittenFiles wants each file of writeAndFail in its place, or in the backups.
func (m *Machine) wantWrittenFiles() {
	m.T.Helper()
	missing := slices.DeleteFunc(strings.Fields(m.Read("/run/mend/written")), m.Exists)
	if len(missing) == 0 {
		return
	}
	backups := m.Backups()
	for _, file := range missing {
		if !slices.ContainsFunc(backups, func(b BackupText) bool { return strings.Contains(b.Text, "# written to "+file) }) {
			m.T.Errorf("%s is lost", file)
		}
	}
}
