package runs

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"golem/e2e/internal/machine"
	"golem/e2e/internal/samples"
)

// A secretCase is one block with a sensitive value in one argument. SECRET stands for that value in the tables.
type secretCase struct {
	sample, argument string
	block            string // in a leaf of its own
	data             string // a data block at the top of the scroll
	setup            string // a shell script
	works            bool   // the leaf has to settle
	tree             bool   // it runs with TreeArgs
}

// secret is the case's own value, which is also valid as the name of a user, a file or a variable.
func (c secretCase) secret() string {
	return fmt.Sprintf("zq%.7x", sha256.Sum256([]byte(c.sample+c.argument+c.block+c.data)))
}

func (c secretCase) String() string { return c.sample + "." + c.argument }

// workingSecrets has values that the sample applies with, each with its set-up. Every text argument also gets a bare
// secret, which may work or fail.
var workingSecrets = map[string][2]string{
	"file.content":           {`"password=SECRET\n"`},
	"file.validate":          {`["true", "%s", "SECRET"]`},
	"file.owner":             {`"SECRET"`, "useradd SECRET"},
	"directory.group":        {`"SECRET"`, "groupadd SECRET"},
	"line.line":              {`"password=SECRET"` + "\nmatch = \"^password=\""},
	"apt.version":            {`"3.0+SECRET"`},
	"repository.url":         {`"file:/srv/repo/SECRET"`, "ln -s sample /srv/repo/SECRET"},
	"repository.suites":      {`["SECRET/"]`, "ln -s . /srv/repo/sample/SECRET"},
	"service.restart_on":     {`["file:/SECRET/*"]`},
	"process.command":        {`["/bin/sh", "-c", "sleep infinity; true", "SECRET"]`},
	"process.bundle":         {`{ conf = "password=SECRET" }`},
	"process.settings":       {`{ SyslogIdentifier = "SECRET" }`},
	"process.user":           {`"SECRET"`, "useradd SECRET"},
	"command.run":            {`["install", "-D", "--suffix=SECRET", "/dev/null", "/srv/plain/result"]`},
	"command.undo":           {`["rm", "-rf", "/srv/plain", "/srv/SECRET"]`},
	"command.unless":         {`["test", "-e", "/srv/plain/result", "-a", "SECRET"]`},
	"command.stdin":          {`"password SECRET\n"`},
	"command.dir":            {`"/srv/SECRET"`, "mkdir /srv/SECRET"},
	"git.source":             {`"/srv/repo/SECRET"`, "ln -s app /srv/repo/SECRET"},
	"git.version":            {`"SECRET"`, "git -C /srv/repo/app tag SECRET"},
	"compose.dir":            {`"/srv/SECRET"`},
	"compose.content":        {`"services: {web: {image: '` + machine.PodImage + `', command: [serve, '80', a], labels: [a=SECRET]}}"`},
	"container.command":      {`["serve", "80", "SECRET"]`},
	"container.mounts":       {`[{ source = "/srv/repo", target = "/SECRET" }]`},
	"user.home":              {`"/home/SECRET"`},
	"user.shell":             {`"/bin/SECRET"`, "ln -s sh /bin/SECRET"},
	"user.groups":            {`["SECRET"]`, "groupadd SECRET"},
	"user.password":          {`"$6$salt$SECRET"`},
	"user.initial_password":  {`"$6$salt$SECRET"`},
	"user.authorized_keys":   {`["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJx0vXq0n5q8bQnX3eYt5g6rVh8b0Yd2n9u3kQw1cM7p SECRET"]`},
	"database_user.password": {`"SECRET"`},
	"mount.options":          {`"bind,x-password=SECRET"`},
}

// secretCases returns the cases of every text argument that the binary's schema has.
func secretCases(m *machine.Machine, ofKinds []samples.Sample) []secretCase {
	var schema struct {
		Kinds map[string]struct {
			Properties map[string]struct{ Type any }
		} `json:"$defs"`
	}
	m.Check(json.Unmarshal([]byte(m.Golem(0, "schema").Stdout), &schema))
	bare := map[string]string{"[array string]": `["SECRET"]`, "[object string]": `{ Word = "SECRET" }`, "string": `"SECRET"`, "<nil>": `"SECRET"`}
	var all []secretCase
	for _, s := range ofKinds {
		arguments := schema.Kinds[s.Kind].Properties
		for _, name := range slices.Sorted(maps.Keys(arguments)) {
			value, isText := bare[fmt.Sprint(arguments[name].Type)]
			if !isText || s.Arguments != nil && !slices.Contains(s.Arguments, name) {
				continue
			}
			c := secretCase{sample: s.Name, argument: name, block: withClosedFile(s, name, value), tree: s.Needs == samples.NeedsTree}
			all = append(all, c)
			if working, ok := workingSecrets[c.String()]; ok {
				c.block, c.setup, c.works = withClosedFile(s, name, working[0])+"\n", working[1], true
				if c.String() == "compose.content" { // it takes the place of source
					c.block = withArgument(c.block, "source", "null")
				}
				all = append(all, c)
			}
		}
	}
	return all
}

// withClosedFile is withArgument for a sample. It leaves the mode of a new file to golem, and closes a file that is there.
func withClosedFile(s samples.Sample, name, value string) string {
	block := s.Glyph(1)
	if s.Kind == "file" {
		block = withArgument(block, "mode", "null")
	}
	block = withArgument(block, name, value)
	if slices.Contains([]string{"line", "region", "entry"}, s.Kind) && len(s.Edits) > 0 {
		block += fmt.Sprintf("file %q { mode = \"0600\" }\n", s.Edits[0])
	}
	return block
}

// withArgument sets an argument of a block.
func withArgument(block, name, value string) string {
	head, body, _ := strings.Cut(strings.TrimSuffix(strings.TrimSpace(block), "}"), "{")
	body = regexp.MustCompile(`(?m)^ *`+name+` *=.*$`).ReplaceAllString(body, "")
	return fmt.Sprintf("%s{\n%s\n%s = %s\n}\n", head, body, name, value)
}

// otherSecretCases returns the cases of checks, data blocks and failed downloads. The server at the address answers 404.
func otherSecretCases(address string) []secretCase {
	var all []secretCase
	sum := fmt.Sprintf("\nsha256 = %q\n", strings.Repeat("0", 64))
	gone := "://bob:pw@" + address + `/gone?token=SECRET"`
	for _, c := range [][2]string{
		{`check "http" { url = "http://` + address + `/" }`, "url contains timeout"},
		{`check "tcp" { address = "` + address + `" }`, "address timeout"},
		{`check "command" { run = ["true"] }`, "run env timeout description"},
		{`check "unit" { unit = "dbus" }`, "unit for"},
		{`data "command" "x" { run = ["false"] }`, "run env timeout default"},
		{`data "file" "x" { path = "/gone" }`, "path default"},
		{`data "http" "x" { url = "http://` + address + `/"` + sum + `}`, "url sha256 certificate timeout default"},
		{`file "/srv/download" {` + sum + `}`, "source"},
		{`archive "/srv/unpacked" {` + sum + `}`, "source"},
		{`apt "download" {` + sum + `}`, "source"},
		{`repository "download" { suites = ["./"] }`, "url"},
		{`git "/srv/clone" { version = "main" }`, "source"},
	} {
		for name := range strings.FieldsSeq(c[1]) {
			value, ok := map[string]string{"url": `"http` + gone, "source": `"https` + gone, "run": `["ls", "/SECRET"]`, "path": `"/SECRET"`, "env": `{ Word = "SECRET" }`}[name]
			if !ok {
				value = `"SECRET"`
			}
			words := regexp.MustCompile(`\w+`).FindAllString(c[0], 2)
			one := secretCase{sample: strings.Join(words, "-"), argument: name, block: withArgument(c[0], name, value)}
			switch words[0] {
			case "check":
				one.block += fmt.Sprintf("file \"/srv/%s\" { content = \"\" }\n", one.sample)
			case "data":
				one.data = one.block
				one.block = fmt.Sprintf("file \"/srv/%s\" {\n content = jsonencode(data.%s.x)\n mode = \"0600\"\n}\n", one.sample, words[1])
				if name != "default" {
					all = append(all, one)
					one.data = withArgument(one.data, "default", `"none"`)
				}
			}
			all = append(all, one)
		}
	}
	return append(all, secretCase{
		sample: "printer", argument: "env", works: true, block: `command "printer" {
  description = "print SECRET"
  run         = ["sh", "-c", "echo $Word; printf %s $Word | base64 >&2"]
  env         = { Word = "SECRET" }
}
`,
	}, secretCase{ // the scroll's own mode opens the secret, which the law must find
		sample: "opener", argument: "content", works: true, block: "file \"/srv/open\" {\n content = \"SECRET\"\n mode = \"0644\"\n}\n",
	}, secretCase{ // the scroll's own script puts the secret into an argument list, which the law must find
		sample: "leaker", argument: "env", works: true, block: "command \"leaker\" {\n run = \"/bin/true $Word\"\n env = { Word = \"SECRET\" }\n}\n",
	}, secretCase{
		sample: "data-command", argument: "sensitive", setup: "echo SECRET >/root/token", block: "directory \"/srv/data\" {}\n", works: true,
		data: "data \"command\" \"x\" {\n run = [\"sh\", \"-c\", \"cat /root/token >&2; false\"]\n sensitive = true\n default = \"\"\n}\n",
	})
}
