package adopt

import (
	"bytes"
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
)

var (
	// reference matches an absolute path in a text. The first group is set if output is redirected to the path.
	reference = pattern.Of(`(?m)(?:(>>? *["']?|=append:|=file:|=truncate:)|^|[\s"'=:(,@!+|-])(/\w[\pL\d_.@+/-]*[\pL\d_])`)
	// rootSetting matches a setting whose value is the root directory. Elsewhere, a lone slash is usually a URL path.
	rootSetting = pattern.Of(`(?im)^[ \t]*(export +)?[\w.-]*(root|dir|path|source|repository)[ \t=:]+["']?/["']?;?[ \t]*$`)

	assignment  = pattern.Of(`^\s*(?:(?:export +|readonly +)?(\w+) ?= ?|Define +(\w+) +)["']?([^\s"';]*)`)
	variableUse = pattern.Of(`"?\$(\w+|\{\w+\})("/)?|\B~/`)
	// client matches programs that read credentials from the home directory. Its groups are in the order of clientFiles.
	client = pattern.Of(`\b(?:((?:mysql|mariadb)-?(?:dump|admin|check)?)|(psql|pg_dump(?:all)?|pg_basebackup)|` +
		`(rclone)|(s3cmd)|(aws)|(msmtp)|(curl|wget|l?ftp))[ \t]`)
	clientFiles = [...]string{".my.cnf", ".pgpass", ".config/rclone/rclone.conf", ".s3cfg", ".aws/config .aws/credentials", ".msmtprc", ".netrc"}
	unitUser    = pattern.Of(`(?m)^User=(\S+)`)
)

// references returns the paths that an item's text mentions, and the subset that output is redirected to.
func (c *drafter) references(it *item) (all []string, written map[string]bool) {
	text, values := it.ownText(), shellVariables{}
	home := c.homeOfJob(it, text)
	switch {
	case home != "":
		values["HOME"] = home
	case host.Beneath(it.path(), "/etc/apache2"):
		values.expand(port.ReadOrEmpty(c.w.Host, "/etc/apache2/envvars"))
	}
	text = values.expand(text)
	written = map[string]bool{}
	for _, m := range reference().FindAllStringSubmatch(text, -1) {
		p := path.Clean(m[2])
		if top, _, _ := strings.Cut(p[1:], "/"); slices.Contains(c.topNames, top) && !host.Protected[p] {
			all, written[p] = append(all, p), written[p] || m[1] != ""
		}
	}
	if rootSetting().MatchString(text) {
		c.remark("/ (%s names it): golem does not search the whole disk; --include adds a directory", host.Quoted(it.path()))
	}
	if home != "" {
		all = append(all, c.loginFiles(text, home)...)
	}
	return all, written
}

// ownText returns the hand-written text of an item: a link's target, a container's mounts, a file's edits, or else the
// file without its comments.
func (it *item) ownText() string {
	var text strings.Builder
	switch args := argumentsOf(it.attrs); {
	case it.is("link") && args.target != nil:
		target := fmt.Sprint(args.target)
		if !path.IsAbs(target) {
			target = path.Join(path.Dir(it.path()), target)
		}
		text.WriteString(target)
	case it.is("container"):
		fmt.Fprint(&text, args.mounts)
	case it.content == nil || bytes.IndexByte(it.content.data, 0) >= 0:
	case len(it.content.edits) > 0:
		for _, e := range it.content.edits {
			if edit := argumentsOf(e.Attrs); edit.hasValue {
				fmt.Fprintln(&text, e.Label, "=", edit.value)
			} else if !edit.hasEnsure {
				fmt.Fprintln(&text, edit.line)
			}
		}
	default:
		for line := range strings.Lines(string(it.content.data)) {
			if !strings.HasPrefix(strings.TrimSpace(line), "#") {
				text.WriteString(line)
			}
		}
	}
	return text.String()
}

// shellVariables are the values of $NAME in scripts, and in the settings of programs like Apache.
type shellVariables map[string]string

// expand substitutes the known variables in text, and records the assignments that it finds there.
func (v shellVariables) expand(text string) string {
	const longest = 255 // limit the length: repeated lines like A=$A$A would grow a value exponentially
	var out strings.Builder
	for line := range strings.Lines(text) {
		line = variableUse().ReplaceAllStringFunc(line, func(use string) string {
			value, isKnown := v[strings.Replace(strings.Trim(use, `"${}/`), "~", "HOME", 1)]
			switch {
			case !isKnown:
				return use
			case strings.HasSuffix(use, "/"):
				return value + "/"
			}
			return value
		})
		if m := assignment().FindStringSubmatch(line); m != nil && len(m[3]) <= longest {
			v[m[1]+m[2]] = m[3]
		}
		out.WriteString(line)
	}
	return out.String()
}

// homeOfJob returns the home of the user who likely runs a crontab, a unit or a script; "" for any other item.
func (c *drafter) homeOfJob(it *item, text string) string {
	p, user := it.path(), argumentsOf(it.attrs).owner
	switch m := unitUser().FindStringSubmatch(text); {
	case it.content == nil:
		return ""
	case host.Beneath(p, crontabDir):
		user = path.Base(p)
	case m != nil:
		user = m[1]
	case !bytes.HasPrefix(it.content.data, []byte("#!")) && !strings.HasPrefix(p, "/etc/cron") && !unitPath().MatchString(p):
		return ""
	case user == "":
		user = "root"
	}
	all, err := passwd.Read(c.w)
	if err != nil {
		c.remark("%v", err)
		return ""
	}
	line, _ := all.Line(passwd.PasswdFile, user)
	return passwd.Field(line, passwd.PasswdHome)
}

// loginFiles returns the credential files in home that the commands in text read implicitly, like .pgpass for psql.
func (c *drafter) loginFiles(text, home string) (all []string) {
	for _, m := range client().FindAllStringSubmatch(text, -1) {
		group := slices.IndexFunc(m[1:], func(program string) bool { return program != "" })
		for name := range strings.FieldsSeq(clientFiles[group]) {
			if p := path.Join(home, name); !c.skips(p) && c.exists(p) {
				all = append(all, p)
			}
		}
	}
	return all
}
