package machine

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/tools/txtar"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

// answersDir has what programs were seen to say, a folder for each release of Debian. The stand-ins that golem's other
// tests run on are held to it, and so is what reads the answers.
const answersDir = "../../reconcilers/testkit/fake/testdata/answers"

// Recorded asks programs on the host, each in a line for the shell, and holds what they say to what lies in the tests'
// data for this release. With -update it writes that anew. Debian testing changes daily and has no such data: its
// differences from Debian 13 are only logged.
func (m *Machine) Recorded(topic string, lines ...string) {
	m.T.Helper()
	room, err := os.Getwd()
	m.Check(err)
	now := txtar.Archive{Comment: fmt.Appendf(nil, "What was said on Debian's %s. Made by: GOLEM_SUITE=%[1]s go test ./e2e/%s -run %s -update\n",
		Suite, filepath.Base(room), m.T.Name())}
	for _, line := range lines {
		a := m.Run("env", "LC_ALL=C", "sh", "-c", line)
		now.Files = append(now.Files, txtar.File{Name: line, Data: []byte(a.Stdout)})
		if a.Code != 0 || a.Stderr != "" {
			now.Files = append(now.Files, txtar.File{Name: fmt.Sprintf("exit %d", a.Code), Data: []byte(a.Stderr)})
		}
	}
	text, file := unchanging(txtar.Format(&now)), filepath.Join(answersDir, Suite, topic+".txtar")
	if *harness.Update {
		m.Check(os.MkdirAll(filepath.Dir(file), 0o755))
		m.Check(os.WriteFile(file, text, 0o644))
		return
	}
	report := m.T.Errorf
	if IsTesting {
		file, report = filepath.Join(answersDir, "trixie", topic+".txtar"), m.T.Logf
	}
	was, err := txtar.ParseFile(file)
	m.Check(err)
	asked := false
	was.Files = slices.DeleteFunc(was.Files, func(f txtar.File) bool {
		if !strings.HasPrefix(f.Name, "exit ") {
			asked = slices.Contains(lines, f.Name)
		}
		return !asked
	})
	is := txtar.Parse(text)
	if len(was.Files) != len(is.Files) {
		report("%s has %d answers, and there are %d now; -update records them anew", file, len(was.Files), len(is.Files))
		return
	}
	for i, f := range was.Files {
		if f.Name != is.Files[i].Name {
			report("%s has %q where there is %q now; -update records it anew", file, f.Name, is.Files[i].Name)
		}
		if lost := harness.Without(shape(f.Data), shape(is.Files[i].Data)); len(lost) > 0 {
			report("%s: %s: what is said now lacks\n%s", file, f.Name, strings.Join(lost, "\n"))
		}
	}
}

// What golem asks apt and dpkg. The marks between fields are visible ones here.
const (
	Simulates = "apt-get -y -q -o APT::Get::AutomaticRemove=false -s -o APT::Get::Show-User-Simulation-Note=false " +
		"--allow-downgrades --allow-change-held-packages --allow-remove-essential install "
	Queries = "dpkg-query -W -f '${Package}␟${Architecture}␟${Version}␟${Status}␟${Essential}␟${Protected}␟${Important}␟${Provides}␟${Pre-Depends}␟" +
		"${Depends}␟${Recommends}␟${Suggests}␟${Conffiles}␟${Priority}␞' "
)

// Shows is what golem asks systemd about units.
const Shows = "systemctl show --no-pager --property=Id,Names,LoadState,ActiveState,SubState,Type,UnitFileState,FragmentPath,SourcePath,CanReload,NeedDaemonReload," +
	"TriggeredBy,Triggers,RequiredBy,RequisiteOf,BoundBy,ConsistsOf,WantedBy,UpheldBy,Conflicts,ConflictedBy,Requires,Wants,BindsTo,Upholds," +
	"RemainAfterExit,ConditionResult,AssertResult,Result,ExecMainCode,ExecMainStatus,NRestarts,RefuseManualStart,RefuseManualStop,Job,After -- "

// RecordedEngine asks an engine that has the container web, which runs on the network lan. Each question takes a while, so only a
// soak also asks those of its shard.
func (m *Machine) RecordedEngine(name string) {
	m.T.Helper()
	var lines []string
	for _, line := range []string{
		"version --format '{{.Client.Version}}'",
		"ps --all --no-trunc --format '{{json .}}'", "ps --all --no-trunc --format '{{json .}}' --filter network=lan",
		"inspect --type container web", "inspect --type container none",
		"network ls --format '{{.Name}}'", "network inspect lan", "network inspect none",
		"image inspect --format '{{.Id}}' " + PodImage, "image inspect --format '{{json .RepoTags}}' " + PodImage, "image inspect --format '{{.Id}}' none",
		"image inspect --format '{{json .Config.Labels}}' " + PodImage, "start none", "create --name=web " + PodImage, "rm web", "network create lan", "network rm lan", "network rm none",
	} {
		lines = append(lines, name+" "+line)
	}
	if !*harness.Update {
		var some []string
		for _, i := range steady.Some(m.T, len(lines), 6) {
			some = append(some, lines[i])
		}
		lines = some
	}
	m.Recorded(name, lines...)
}

// changing is what every host, and every run, has another of.
var changing = []struct {
	pattern *regexp.Regexp
	is      string
}{
	{regexp.MustCompile(`\b20\d\d-\d\d-\d\d([T ])\d\d:\d\d:\d\d(\.\d+)?`), "2026-01-01${1}00:00:00"},
	{regexp.MustCompile(`\b1[78]\d{8}\b`), "1767225600"},
	{regexp.MustCompile(`(?i)\b(About a|Less than a|\d+) (second|minute)s?\b`), "2 seconds"},
	{regexp.MustCompile(`("\w*Pid": ?)\d+`), "${1}100"},
	{regexp.MustCompile(`\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b`), "00000000-0000-0000-0000-000000000001"},
	{regexp.MustCompile(`\b([0-9a-f]{2}:){5}[0-9a-f]{2}\b`), "02:00:00:00:00:01"},
	{regexp.MustCompile(`:2\d{4}:`), ":20454:"}, // a day, in /etc/shadow
	{regexp.MustCompile(`(golem\.make[":= ]+)[0-9a-f]+`), "${1}0123456789abcdef"},
}

var longID = regexp.MustCompile(`\b[0-9a-f]{64}\b`)

// unchanging puts something that stays in the place of ids, times and the like. An id has the same one everywhere.
func unchanging(text []byte) []byte {
	for _, c := range changing {
		text = c.pattern.ReplaceAll(text, []byte(c.is))
	}
	var pairs []string
	seen := map[string]bool{}
	for _, found := range longID.FindAll(text, -1) {
		id := string(found)
		if seen[id] {
			continue
		}
		seen[id] = true
		other := fmt.Sprintf("%012x%052x", 0xabc000+len(seen), len(seen))
		pairs = append(pairs, id, other, id[:12], other[:12])
	}
	return []byte(strings.NewReplacer(pairs...).Replace(string(text)))
}

var digits = regexp.MustCompile(`\d+`)

// shape is what an answer is made of, whatever the numbers: the names in it where it is JSON, otherwise its lines.
func shape(text []byte) []string {
	var all []string
	for d := json.NewDecoder(bytes.NewReader(text)); ; {
		var value any
		err := d.Decode(&value)
		if errors.Is(err, io.EOF) {
			return all
		}
		if err != nil {
			break
		}
		all = append(all, names("", value)...)
	}
	all = nil
	for line := range strings.Lines(string(text)) {
		if name, value, ok := strings.Cut(line, "="); ok && !strings.Contains(name, " ") { // systemd lists units in any order
			line = name + "=" + strings.Join(slices.Sorted(slices.Values(strings.Fields(value))), " ")
		}
		all = append(all, digits.ReplaceAllString(longID.ReplaceAllString(strings.Join(strings.Fields(line), " "), "ID"), "0"))
	}
	return all
}

// names are the names in a JSON value, each with where it stands.
func names(at string, value any) []string {
	var all []string
	switch v := value.(type) {
	case map[string]any:
		for name, inner := range v {
			name = longID.ReplaceAllString(name, "ID") // which one it gets depends on the other questions
			all = append(append(all, at+"."+name), names(at+"."+name, inner)...)
		}
	case []any:
		for _, inner := range v {
			all = append(all, names(at+"[]", inner)...)
		}
	}
	return all
}
