package help

import (
	"strings"

	"github.com/charmbracelet/x/ansi"
	"github.com/urfave/cli/v3"
)

// examples lists the example command lines in each command's --help. The tests run them.
var examples = []struct {
	command string
	lines   []string
}{
	{"golem", []string{
		"golem plan web.hcl                    # show what would change",
		"golem apply web.hcl                   # show the plan, ask, apply it",
		"golem destroy web.hcl                 # undo everything it did",
		"golem --on web1 --sudo apply web.hcl  # apply it to another host, by ssh",
		"golem adopt --scan --out host         # write a scroll of this server",
	}},
	{"golem plan", []string{
		"golem plan web.hcl",
		"golem plan --target nginx --exclude 'link:/**' web.hcl",
		"golem plan --out web.plan web.hcl && golem apply web.plan",
		"golem plan --drift --detailed-exitcode web.hcl || echo it moved",
	}},
	{"golem apply", []string{
		"golem apply web.hcl",
		"golem apply --target nginx web.hcl         # a leaf, a key, or a pattern",
		"golem apply web.plan                       # of golem plan --out web.plan",
		"golem apply --auto-approve --quiet web.hcl # from cron",
		"golem apply --confirm-within 5m web.hcl    # rolled back unless confirmed",
	}},
	{"golem destroy", []string{
		"golem destroy web.hcl",
		"golem destroy --target file:/etc/motd web.hcl",
		"golem destroy --name web    # needs no readable scroll",
	}},
	{"golem upgrade", []string{
		"golem upgrade",
		"golem upgrade --exclude 'linux-*'",
		"golem upgrade --auto-approve --quiet --reboot   # from a timer",
	}},
	{"golem rollback", []string{
		"golem rollback              # undo the newest release",
		"golem rollback --to web@1",
	}},
	{"golem status", []string{
		"golem status",
		"golem --on @all status --expect HEAD",
		"golem status --prometheus --out golem.prom",
	}},
	{"golem pause", []string{
		"golem pause 'hotfix in nginx.conf, ask Ann'",
		"golem pause --for 2h 'moving the database'",
	}},
	{"golem resume", []string{"golem resume"}},
	{"golem try", []string{
		"golem try -- make install",
		"curl -fsSL https://example.com/install.sh | sudo golem try -- sh",
		"golem try --user ann -- ./install.sh",
		"golem try --live -- ./install.sh                    # it needs its service",
		"golem try --hcl ./cowsay -- npm install -g cowsay   # write a scroll instead",
	}},
	{"golem exec", []string{
		"golem --on @all exec -- uptime",
		"golem --on @web --sudo exec -- 'journalctl -u nginx | tail -n 3'",
		"golem --on @web --sudo exec --batch 1 -- sh -s < fix.sh",
		"golem --on web1 --sudo exec --raw -- cat /var/log/syslog > syslog",
	}},
	{"golem hosts", []string{"golem hosts", "golem hosts --vars '@web,!web2'"}},
	{"golem vars", []string{"golem vars edit secrets.auto.vars.hcl", "golem vars rekey"}},
	{"golem vars edit", []string{"golem vars edit --identity key.txt secrets.auto.vars.hcl"}},
	{"golem vars show", []string{"golem vars show secrets.auto.vars.hcl"}},
	{"golem vars set", []string{"head -c 24 /dev/urandom | base64 | golem vars set secrets.auto.vars.hcl token"}},
	{"golem vars merge", []string{"git config merge.golem.driver 'golem vars merge %O %A %B'"}},
	{"golem vars rekey", []string{"golem vars rekey --identity key.txt    # after a change of recipients.txt", "golem vars rekey --check               # in CI; it needs no key"}},
	{"golem notify", []string{"golem --on web1 --sudo notify"}},
	{"golem recover", []string{
		"golem recover",
		"golem recover --unconfirmed",
	}},
	{"golem confirm", []string{"golem apply --confirm-within 5m web.hcl && golem confirm"}},
	{"golem check", []string{"golem check", "golem check --name web", "golem check --host"}},
	{"golem new", []string{
		"golem new server            # server/main.hcl",
		"golem new --name web1 web1",
	}},
	{"golem add", []string{
		"golem add                   # list them",
		"golem add sshd >> main.hcl",
		"golem add --update          # after an upgrade of golem",
	}},
	{"golem adopt", []string{
		"golem adopt --name web file /etc/issue >> web.hcl",
		"golem adopt --print-only file /etc/issue",
		"golem adopt --scan > host.hcl",
		"golem adopt --scan --out host",
	}},
	{"golem history", []string{"golem history --name web"}},
	{"golem show", []string{
		"golem show",
		"golem show web@1 web@2",
		"golem show web.plan",
	}},
	{"golem report", []string{
		"golem apply --auto-approve --json web.hcl > web1.json; golem report web1.json",
		"golem apply --auto-approve --json web.hcl | golem report --json -",
	}},
	{"golem state", []string{
		"golem state list",
		"golem state show file:/etc/motd",
	}},
	{"golem state list", []string{"golem state list --name web"}},
	{"golem state show", []string{"golem state show file:/etc/motd"}},
	{"golem state forget", []string{"golem state forget file:/etc/motd"}},
	{"golem state check", []string{"golem state check"}},
	{"golem state rename", []string{"golem state rename web web-host"}},
	{"golem state move", []string{"golem state move file:/etc/motd base"}},
	{"golem state rebind", []string{"golem state rebind"}},
	{"golem state export", []string{"golem state export > journal.json"}},
	{"golem state backup", []string{"golem state backup golem.backup"}},
	{"golem state restore", []string{
		"golem state backup copy && golem --state new.db state restore copy",
	}},
	{"golem state key", []string{"golem --on old state key export | golem --on new state key import -"}},
	{"golem state key export", []string{"golem --on web1 state key export | age -R recipients.txt -o key.age"}},
	{"golem state key import", []string{"golem --on web1 state key import golem.backup"}},
	{"golem state prune", []string{"golem state prune --keep 90d", "golem state prune --secrets"}},
	{"golem backups", []string{
		"golem backups list",
		"golem backups show --diff 1",
	}},
	{"golem backups list", []string{"golem backups list"}},
	{"golem backups show", []string{
		"golem backups show 1 > motd.by-hand",
		"golem backups show --diff 1",
	}},
	{"golem backups restore", []string{"golem backups restore --to /root/motd.by-hand 1"}},
	{"golem backups delete", []string{"golem backups delete 1"}},
	{"golem output", []string{"golem output --scroll web.hcl"}},
	{"golem secret", []string{"golem secret    # lists the names; golem secret NAME prints one"}},
	{"golem validate", []string{
		"golem validate web.hcl",
		"golem validate --json web.hcl    # for an editor or a job",
	}},
	{"golem test", []string{
		"golem test web.hcl",
		"golem test --host web1 --from main    # also the step from main, and back",
	}},
	{"golem fmt", []string{
		"golem fmt                # every .hcl file here",
		"golem fmt --check --diff web.hcl",
		"golem fmt - < web.hcl",
	}},
	{"golem explain", []string{
		"golem explain",
		"golem explain line",
		"golem explain policy        # a part of the language",
		"golem explain cidrsubnet    # a function",
		"golem explain secrets       # a topic of the manual",
	}},
	{"golem console", []string{
		"echo 'upper(host.hostname)' | golem console",
		"golem console web.hcl < expressions",
	}},
	{"golem graph", []string{
		"golem graph web.hcl > plan.mmd",
		"golem graph --format dot web.hcl > plan.dot    # dot -Tsvg plan.dot",
	}},
	{"golem lsp", []string{"golem lsp --help    # an editor starts it: see docs/editors.md"}},
	{"golem restic", []string{"golem restic run", "golem --on web1 restic list"}},
	{"golem restic run", []string{"golem restic run"}},
	{"golem restic list", []string{"golem restic list"}},
	{"golem restic check", []string{"golem restic check"}},
	{"golem restic uncovered", []string{"golem restic uncovered"}},
	{"golem restic restore", []string{"golem restic restore latest postgresql-shop app-shop", "golem restic restore latest --all"}},
	{"golem restic migrate-again", []string{"golem --on @web restic migrate-again && golem --on @web apply"}},
	{"golem restic skip", []string{"golem restic skip postgresql-old"}},
	{"golem restic verify", []string{"golem restic verify", "golem restic verify 4f2a9c1e"}},
	{"golem restic accept", []string{"golem restic accept mail && golem restic run"}},
	{"golem restic expire", []string{"golem restic expire"}},
	{"golem restic take-over", []string{"golem restic take-over && golem restic run"}},
	{"golem restic key", []string{"golem restic key | golem state key import -"}},
	{"golem restic accept-key", []string{"golem restic accept-key && golem apply web.hcl"}},
	{"golem restic restic", []string{"golem restic restic find photo.jpg"}},
	{"golem schema", []string{
		"golem schema > scroll.schema.json",
		"golem schema --snippets > golem.code-snippets",
	}},
	{"golem completion", []string{
		"golem completion bash > /etc/bash_completion.d/golem",
		"golem completion zsh > /usr/local/share/zsh/site-functions/_golem",
		"golem completion fish > ~/.config/fish/completions/golem.fish",
	}},
	{"golem version", []string{"golem version"}},
}

const examplesTemplate = "{{with .Metadata.examples}}\n\nEXAMPLES:{{range .}}\n   {{.}}{{end}}{{end}}"

// withExamples adds the examples to one of the cli library's templates, and to the root's also the groups of commands.
func withExamples(template string) string {
	before := func(section string) string {
		return strings.Replace(template, "{{if "+section, examplesTemplate+"{{if "+section, 1)
	}
	const commands = ".VisibleCommands}}\n\nCOMMANDS"
	switch template {
	case cli.RootCommandHelpTemplate:
		return strings.Replace(before(commands), "\n\nCOMMANDS:{{template \"visibleCommandCategoryTemplate\" .}}", groupsTemplate, 1) + shortHelpTemplate
	case cli.SubcommandHelpTemplate:
		return before(commands)
	}
	return before(".VisibleFlagCategories}}")
}

// helpWidth is the standard terminal width minus the indentation of a description.
const helpWidth = 80 - 3

// wrapDescription rewraps text to helpWidth. It keeps blank lines, and line breaks after a full stop or a colon.
func wrapDescription(text string) string {
	var lines []string
	for i, line := range strings.Split(text, "\n") {
		if last := len(lines) - 1; i > 0 && line != "" && lines[last] != "" && !strings.ContainsAny(lines[last][len(lines[last])-1:], ".:") {
			lines[last] += " " + line
		} else {
			lines = append(lines, line)
		}
	}
	return ansi.Wordwrap(strings.Join(lines, "\n"), helpWidth, "")
}

// AddExamples attaches the examples to c and all its subcommands, and wraps their descriptions.
func AddExamples(c *cli.Command, name string) {
	c.Description = wrapDescription(c.Description)
	for _, e := range examples {
		if e.command == name {
			c.Metadata = map[string]any{"examples": e.lines}
		}
	}
	for _, sub := range c.Commands {
		AddExamples(sub, name+" "+sub.Name)
	}
}
