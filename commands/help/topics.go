package help

import (
	"maps"
	"slices"
	"strings"

	"golem/internal/pattern"
)

// A topic is a page of the manual, or one section of it.
type topic struct {
	page      string // the path in docs, without ".md"; if isSection or in reference/, its last element must also be a key of topics()
	title     string
	isSection bool // title is a heading within the page
}

// topics maps the words that people look for, many of them from other tools, to their place in the manual.
func topics() map[string]topic {
	secrets := topic{page: "secrets", title: "Secrets"}
	patching := topic{page: "patching", title: "Patching"}
	rebooting := topic{page: "rebooting", title: "Rebooting"}
	rollouts := topic{page: "ansible", title: "serial, run_once and delegate_to", isSection: true}
	sudo := topic{page: "ansible", title: "sudo and become", isSection: true}
	templates := topic{page: "templates", title: "Templates and your own modules"}
	handlers := topic{page: "ansible", title: "Templates and handlers", isSection: true}
	undo := topic{page: "undo", title: "Undo"}
	return map[string]topic{
		"ansible":         {page: "ansible", title: "Coming from Ansible"},
		"backup":          {page: "backup", title: "Back up and rebuild a server"},
		"restore":         {page: "restore", title: "Restore from a backup"},
		"base-system":     {page: "base-system", title: "The base system"},
		"networking":      {page: "network", title: "The network"},
		"software":        {page: "software", title: "Software beyond a plain package"},
		"alternatives":    {page: "software", title: "Alternatives", isSection: true},
		"apache":          {page: "software", title: "Apache modules, htpasswd and ufw", isSection: true},
		"limits":          {page: "base-system", title: "Limits", isSection: true},
		"pipx":            {page: "software", title: "pipx", isSection: true},
		"time":            {page: "base-system", title: "Time", isSection: true},
		"triggers":        {page: "language", title: "Triggers", isSection: true},
		"language":        {page: "language", title: "The language"},
		"become":          sudo,
		"copy":            {page: "software", title: "Copy a directory", isSection: true},
		"delegate_to":     rollouts,
		"ad-hoc":          {page: "fleet", title: "Run a command on many hosts", isSection: true},
		"bastion":         {page: "fleet", title: "Jump hosts", isSection: true},
		"notifications":   {page: "running", title: "The host's settings", isSection: true},
		"drain":           {page: "fleet", title: "Order and draining", isSection: true},
		"failed-rollouts": {page: "failed-rollouts", title: "When a rollout fails"},
		"hosts":           {page: "fleet", title: "What a scroll sees", isSection: true},
		"run_once":        rollouts,
		"serial":          rollouts,
		"cron":            {page: "base-system", title: "Cron jobs", isSection: true},
		"fleet":           {page: "fleet", title: "Many hosts"},
		"handler":         handlers,
		"inventory":       {page: "fleet", title: "Naming hosts", isSection: true},
		"modules":         {page: "modules", title: "The modules that come with golem"},
		"notify":          handlers,
		"on_worse":        {page: "checks", title: "Does the host still work?"},
		"patching":        patching,
		"reboot":          rebooting,
		"rebooting":       rebooting,
		"rollback":        undo,
		"running":         {page: "running", title: "Running golem"},
		"scan":            {page: "adopt", title: "The server that you already have"},
		"secret":          secrets,
		"secrets":         secrets,
		"status":          {page: "status", title: "How are my hosts?"},
		"pause":           {page: "status", title: "Pause", isSection: true},
		"sudo":            sudo,
		"tags":            {page: "ansible", title: "Ansible's words", isSection: true},
		"teams":           {page: "teams", title: "From git to the fleet"},
		"template":        templates,
		"templates":       templates,
		"terraform":       {page: "terraform", title: "Terraform's words, and golem's"},
		"timer":           {page: "running", title: "The timer", isSection: true},
		"troubleshooting": {page: "troubleshooting", title: "When a run went wrong"},
		"tutorial":        {page: "tutorial", title: "Tutorial"},
		"undo":            undo,
		"upgrade":         patching,
		"upgrading":       {page: "upgrading", title: "Upgrading golem"},
		"vault":           secrets,

		"check-rules":   {page: "reference/check-rules", title: "The checks that golem brings"},
		"checkpoints":   {page: "reference/checkpoints", title: "Checkpoints"},
		"image-rules":   {page: "reference/image-rules", title: "Before an image boots"},
		"inventories":   {page: "reference/inventories", title: "Inventories and connections"},
		"json":          {page: "reference/json", title: "JSON"},
		"input-limits":  {page: "reference/input-limits", title: "Limits of input"},
		"platforms":     {page: "reference/platforms", title: "What golem is tested with"},
		"releases":      {page: "reference/releases", title: "Releases, and changes that were undone"},
		"rollouts":      {page: "reference/rollouts", title: "Rollouts"},
		"runs":          {page: "reference/runs", title: "How a run proceeds"},
		"refusals":      {page: "reference/refusals", title: "Harms that golem refuses"},
		"scan-rules":    {page: "reference/scan-rules", title: "What `golem adopt` finds"},
		"secret-rules":  {page: "reference/secret-rules", title: "Where secrets show and stay"},
		"status-rules":  {page: "reference/status-rules", title: "Problems, commits and pauses"},
		"test-rules":    {page: "reference/test-rules", title: "What `golem test` covers"},
		"undo-rules":    {page: "reference/undo-rules", title: "What an undo restores, and what it leaves"},
		"upgrade-rules": {page: "reference/upgrade-rules", title: "The rules of upgrades and reboots"},
	}
}

// changelogTopic is the one topic whose page is not in docs.
const changelogTopic = "changelog"

// Topics returns the words for which Explain prints a part of the manual, sorted.
func Topics() []string {
	names := slices.AppendSeq([]string{changelogTopic}, maps.Keys(topics()))
	slices.Sort(names)
	return names
}

// text returns the topic's page or section. A section also points to its whole page.
func (t topic) text() (string, error) {
	page, err := Page(t.page + ".md")
	if err != nil || !t.isSection {
		return withPointers(page), err
	}
	return withPointers(extractSection(page, t.title), t.page), nil
}

// rulesLinkPattern matches a link to a page in docs/reference or to a module's page. Its groups are the link's text, and
// the page's name for golem explain.
var rulesLinkPattern = pattern.Of(`\[([^]]*)\]\([\w./]*(?:reference|modules)/([\w-]+)\.md[^)]*\)`)

// withPointers ends text with the golem explain commands for names and for the linked pages of rules. It drops the
// addresses of those links, which a terminal cannot follow.
func withPointers(text string, names ...string) string {
	for _, link := range rulesLinkPattern().FindAllStringSubmatch(text, -1) {
		if name := link[2]; !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return text
	}
	return rulesLinkPattern().ReplaceAllString(text, "$1") + "\nMore: golem explain " + strings.Join(names, ", golem explain ") + "\n"
}
