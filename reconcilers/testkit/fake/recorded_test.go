package fake

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestFakesMatchTheRecordedOutputOfRealPrograms asks the stand-ins what was asked of the real programs, on a host like theirs. A stand-in may
// leave out what golem does not read. What it says, the real one said, too.
func TestFakesMatchTheRecordedOutputOfRealPrograms(t *testing.T) {
	for topic, stage := range stages {
		t.Run(topic, func(t *testing.T) {
			release := "bookworm"
			if engineAnswers[topic] != nil {
				release = played
			}
			all, err := Recorded(release, topic)
			if err != nil {
				t.Fatal(err)
			}
			run := stage(t)
			for _, said := range all {
				a, ok := run(said.Argv)
				if !ok {
					t.Errorf("%v is not played", said.Argv)
					continue
				}
				command := strings.Join(said.Argv, " ")
				if (a.Code == 0) != (said.Code == 0) {
					t.Errorf("%s\nends with %d here, and ended with %d:\n%s%s", command, a.Code, said.Code, a.Err, said.Err)
				}
				if why := invented(a.Out, said.Out); why != "" {
					t.Errorf("%s\nnever said: %s", command, why)
				}
				if why := invented(a.Err, said.Err); why != "" {
					t.Errorf("%s\nnever said on its standard error: %s\nbut\n%s", command, why, said.Err)
				}
			}
		})
	}
}

// drawn is what is new in each answer: ids, times, days.
var drawn = regexp.MustCompile(`\b(sha256:)?[0-9a-f]{12,64}\b|\b20\d\d-\S+|:2\d{4}:`)

func known(text string) string {
	parts := strings.Split(drawn.ReplaceAllString(text, "…"), ",") // docker's labels, in any order
	slices.Sort(parts)
	return strings.Join(parts, ",")
}

// invented names something in an answer that is not in the real one; "" if there is nothing.
func invented(fake, real string) string {
	f, fok := decode(fake)
	r, rok := decode(real)
	if fok && rok && strings.ContainsAny(fake, "[{") {
		return inventedValue("", f, r)
	}
	squeezed := func(line string) string { return known(strings.Join(strings.Fields(line), " ")) }
	var lines []string
	packages := strings.NewReplacer("\x1e", "\n") // of dpkg-query's
	for line := range strings.Lines(packages.Replace(real)) {
		lines = append(lines, squeezed(line))
	}
	for line := range strings.Lines(packages.Replace(fake)) {
		if line = squeezed(line); line != "" && !slices.ContainsFunc(lines, func(l string) bool { return strings.Contains(l, line) }) {
			return line
		}
	}
	return ""
}

// decode reads all values of a text of JSON.
func decode(text string) ([]any, bool) {
	var all []any
	for d := json.NewDecoder(strings.NewReader(text)); ; {
		var value any
		switch err := d.Decode(&value); {
		case errors.Is(err, io.EOF):
			return all, true
		case err != nil:
			return nil, false
		}
		all = append(all, value)
	}
}

// inventedValue looks for each part of a value in the real one. The order of a list means nothing, nor does the case of names,
// to which Go's decoder is blind.
func inventedValue(at string, fake, real any) string {
	switch f := fake.(type) {
	case map[string]any:
		r, ok := real.(map[string]any)
		if !ok && len(f) > 0 {
			return fmt.Sprintf("%s: %v in place of %v", at, fake, real)
		}
		for name, value := range f {
			found := slices.Contains([]string{"<nil>", "", "map[]", "[]"}, fmt.Sprint(value)) // nothing
			for other, is := range r {
				if !found && strings.EqualFold(name, other) {
					if why := inventedValue(at+"."+name, value, is); why != "" {
						return why
					}
					found = true
					break
				}
			}
			if !found {
				return at + "." + name
			}
		}
	case []any:
		r, _ := real.([]any)
		for i, value := range f {
			why := fmt.Sprintf("%s[%d]: %v", at, i, value)
			for _, is := range r {
				if inner := inventedValue(at+"[]", value, is); inner == "" || len(r) == 1 {
					if why = inner; why == "" {
						break
					}
				}
			}
			if why != "" {
				return why
			}
		}
	default:
		if known(fmt.Sprint(fake)) != known(fmt.Sprint(real)) {
			return fmt.Sprintf("%s: %v in place of %v", at, fake, real)
		}
	}
	return ""
}

// stages make hosts like those of the tests that record the answers.
var stages = map[string]func(t *testing.T) func(argv []string) (Answer, bool){
	"apt": func(t *testing.T) func([]string) (Answer, bool) { return aptStage(t).answer },
	"apt-installed": func(t *testing.T) func([]string) (Answer, bool) {
		m := aptStage(t)
		for i, p := range m.Archive[:4] {
			m.Install(p, i == 1 || i == 2)
		}
		m.Install(m.Archive[4], false)
		return m.answer
	},
	"systemd": func(t *testing.T) func([]string) (Answer, bool) {
		s := &Systemd{Root: t.TempDir()}
		err := s.Boot()
		for _, name := range []string{"calm", "shut", "late"} {
			err = errors.Join(err, s.Write("/lib/systemd/system/"+name+".service",
				"[Service]\nExecStart=/bin/sleep infinity\nExecReload=/bin/true\n[Install]\nWantedBy=multi-user.target\n"))
		}
		if err != nil {
			t.Fatal(err)
		}
		for _, line := range []string{"start calm.service", "enable shut.service", "mask shut.service", "mask --runtime late.service"} {
			if a, _ := s.Run(append([]string{"systemctl"}, strings.Fields(line)...)...); a.Code != 0 {
				t.Fatal(a.Err)
			}
		}
		return func(argv []string) (Answer, bool) { return s.Run(argv...) }
	},
	"accounts": func(t *testing.T) func([]string) (Answer, bool) {
		a := &Accounts{Root: t.TempDir()}
		if err := a.Boot(); err != nil {
			t.Fatal(err)
		}
		return func(argv []string) (Answer, bool) {
			if argv[0] == "grep" {
				return a.grep(argv), true
			}
			done, ok, err := a.Run(argv...)
			if err != nil {
				t.Fatal(err)
			}
			return done, ok
		}
	},
	"podman": func(t *testing.T) func([]string) (Answer, bool) { return podStage("podman", "one") },
	"docker": func(t *testing.T) func([]string) (Answer, bool) { return podStage("docker", "new") },
}

// grep prints lines of account files, each after the file's name.
func (a *Accounts) grep(argv []string) Answer {
	var out strings.Builder
	wanted := regexp.MustCompile(argv[2])
	for _, file := range argv[3:] {
		for _, line := range a.lines(file) {
			if wanted.MatchString(line) {
				out.WriteString(file + ":" + line + "\n")
			}
		}
	}
	return Answer{Out: out.String()}
}

func aptStage(t *testing.T) *Machine {
	m := New(t.TempDir())
	m.Archive = []*Package{
		{Name: "app", Version: "1.0", Arch: "all", Depends: "app-lib", Recommends: "app-doc"},
		{Name: "app-lib", Version: "1.0", Arch: "all"},
		{Name: "app-doc", Version: "1.0", Arch: "all", Provides: "manual"},
		{Name: "other", Version: "1.0", Arch: "all", Depends: "app-lib"},
		{Name: "conf", Version: "1.0", Arch: "all", Conffiles: map[string]string{"/etc/conf.d/it": "shipped\n"}},
		{Name: "rival", Version: "1.0", Arch: "all", Conflicts: "app-lib"},
	}
	return m
}

func (m *Machine) answer(argv []string) (Answer, bool) {
	if argv[0] == "dpkg-query" { // the fake's own dpkg is another
		argv = slices.DeleteFunc(slices.Clone(argv), func(word string) bool { return word == "dpkg" })
	}
	a, err := m.Run(argv, "")
	return a, err == nil
}

func podStage(engine, word string) func(argv []string) (Answer, bool) {
	p := &Pods{}
	p.Change(engine, func(e *Engine) {
		e.Images[strings.Repeat("a", 64)] = &Image{ID: strings.Repeat("a", 64), Names: []string{"localhost/pod:1"}}
	})
	p.Host(engine, "network", "create", "--subnet=10.77.0.0/24", "lan")
	id := p.Host(engine, "create", "--name=web", "--publish=127.0.0.1:8080:80/tcp", "--network=lan", "--restart=always",
		"--label=golem.key=container:web", "--label=golem.cid="+strings.Repeat("b", 64), "--label=golem.make=0123456789abcdef", "localhost/pod:1", "serve", "80", word)
	p.Host(engine, "start", id)
	return func(argv []string) (Answer, bool) { return p.Run(argv...) }
}
