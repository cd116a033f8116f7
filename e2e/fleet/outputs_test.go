package fleet

import (
	"os"
	"testing"

	"golem/e2e/internal/harness"
)

const outputToken = "zq7-private-token"

// newMesh has the hosts a and b. Each has a public key and a protected token, and trusts the saved keys of all.
func newMesh(t *testing.T) *office {
	t.Helper()
	o := newOffice(t, "a", "b")
	o.files("golem.hosts.hcl", "host \"a\" {}\nhost \"b\" {}\n", "main.hcl", `name = "mesh"
data "file" "key" { path = "/etc/key.pub" }
data "file" "token" { path = "/etc/token" }
output "key" { value = data.file.key.content }
output "token" { value = { encoded = base64encode(data.file.token.content) } }
output "password" {
  value     = "`+outputToken+`"
  sensitive = true
}
file "/etc/trusted" { content = join(",", [for h in hosts : h.outputs.key if can(h.outputs.key)]) }
`)
	for _, host := range []string{"a", "b"} {
		o.Write("hosts/"+host+"/tree/etc/key.pub", "key-"+host)
		o.Write("hosts/"+host+"/tree/etc/token", outputToken)
		o.Must(os.Chmod(o.Dir+"/hosts/"+host+"/tree/etc/token", 0o600))
	}
	return o
}

func TestHostsLearnEachOthersKeysFromSavedOutputs(t *testing.T) {
	t.Parallel()
	o := newMesh(t)
	o.apply(0, "@all")
	o.has("a,b", "etc/trusted", "")
	a := o.want(0, "@all", "output", "--save")
	harness.SaysAll(t, a.Stdout+a.Stderr, `key = "key-b"`, "token is not saved", "Saved to golem.outputs.json")
	const want = "{\n  \"a\": {\n    \"key\": \"key-a\"\n  },\n  \"b\": {\n    \"key\": \"key-b\"\n  }\n}\n"
	if got := o.Read("repo/golem.outputs.json"); got != want {
		t.Errorf("the file has:\n%s", got)
	}
	harness.Says(t, o.want(0, "@all", "output", "--save").Stdout, "Nothing new")
	o.apply(0, "a")
	o.there(0, "b", "apply", "--auto-approve", o.repo)
	o.has("a,b", "etc/trusted", "key-a,key-b")
}

func TestAHostWithoutAnAnswerKeepsItsSavedOutputs(t *testing.T) {
	t.Parallel()
	o := newMesh(t)
	o.files("golem.hosts.hcl", "host \"a\" {}\nhost \"b\" {}\nhost \"away\" {}\n",
		"golem.outputs.json", `{"a": {"key": "old", "undeclared": 1}, "b": {"key": "kept-b"}, "away": {"key": "kept-away"}}`)
	o.Must(os.Remove(o.Dir + "/hosts/b/tree/etc/key.pub"))
	harness.SaysAll(t, o.want(1, "@all", "output", "--save").Stderr, "away", `read output "key": data.file.key`)
	saved := o.Read("repo/golem.outputs.json")
	harness.SaysAll(t, saved, "key-a", "kept-b", "kept-away")
	saysNot(t, saved, "undeclared")
}

func TestASecretOutputShowsOnlyIfItIsNamed(t *testing.T) {
	t.Parallel()
	o := newMesh(t)
	for _, a := range []harness.Answer{
		o.want(0, "@all", "output", "--save"), o.want(0, "@all", "output", "--json"), o.want(0, "a", "output", "--save", "password"),
		o.there(0, "a", "output", "--scroll", o.repo), o.there(0, "a", "output", "--json", "--scroll", o.repo),
	} {
		harness.SaysAll(t, a.Stdout, "password", "sensitive")
		harness.Hides(t, outputToken, a.Stdout+a.Stderr+o.Read("repo/golem.outputs.json"))
	}
	if got := o.want(0, "a", "output", "--raw", "password").Stdout; got != outputToken {
		t.Errorf("--raw prints %q", got)
	}
	harness.Says(t, o.want(1, "a", "output", "--raw", "token").Stderr, "use --json")
	harness.Says(t, o.want(1, "@all", "output", "kee").Stderr, "it declares key, password and token")
	harness.Says(t, o.there(1, "a", "output", "--save").Stderr, "--save goes with --on")
}

func TestAnOutputStaysText(t *testing.T) {
	t.Parallel()
	o := newMesh(t)
	const text = "\x1b[2J${upper(\"x\")}\u009b\nother = 1"
	o.Write("hosts/a/tree/etc/key.pub", text)
	said := o.want(0, "a", "output", "--save").Stdout + o.there(0, "a", "output", "--scroll", o.repo, "key").Stdout
	for _, part := range []string{"\x1b", "\u009b", "\nother"} {
		saysNot(t, said, part)
	}
	o.apply(0, "b")
	o.has("b", "etc/trusted", text)
}

func TestAConflictInTheSavedOutputsRemovesNothingAndStopsNoRollback(t *testing.T) {
	t.Parallel()
	o := newMesh(t)
	o.apply(0, "a")
	o.want(0, "@all", "output", "--save")
	o.apply(0, "a")
	for text, why := range map[string]string{"{\n<<<<<<< HEAD\n": "line 2 has a merge conflict", "": "line 1", "null": "it is not like", `{"a": 1}`: "it is not like"} {
		o.files("golem.outputs.json", text)
		for _, a := range []harness.Answer{o.apply(1, "@all"), o.want(1, "a", "output", "--save"), o.there(1, "a", "apply", "--auto-approve", o.repo)} {
			harness.SaysAll(t, a.Stderr, "golem.outputs.json: "+why, "from git")
		}
	}
	o.has("a", "etc/trusted", "key-a,key-b")
	o.want(0, "a", "rollback", "--auto-approve")
}

func TestAFileInAClosedDirectoryIsNeitherShownNorSaved(t *testing.T) {
	t.Parallel()
	o := newMesh(t)
	o.Must(os.Chmod(o.Dir+"/hosts/a/tree/etc/token", 0o644))
	o.Must(os.Chmod(o.Dir+"/hosts/a/tree/etc", 0o700))
	harness.Hides(t, outputToken, o.want(0, "a", "plan", "--markdown").Stdout)
	harness.Says(t, o.want(0, "a", "output", "--save").Stderr, "token is not saved")
	harness.Says(t, o.Read("repo/golem.outputs.json"), `{ "key": "key-a" }`)
}

func TestOutputsForScriptsFitTheSchemaAndHaveNoExponent(t *testing.T) {
	t.Parallel()
	o := newMesh(t)
	o.files("size.hcl", `output "size" { value = 21000000.5 }`)
	harness.NewValidator().Fits(t, "output.schema.json", string(hostResults(t, o.want(0, "a", "output", "--json"))[0].Result))
	harness.Says(t, o.want(0, "a", "output", "--raw", "size").Stdout, "21000000.5")
}
