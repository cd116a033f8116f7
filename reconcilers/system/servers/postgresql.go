package servers

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/system/settle"
)

var postgresql = &Server{
	Name: "PostgreSQL", Units: "postgresql", Packages: "postgresql*", Settings: "/etc/postgresql/*/*/postgresql.conf /etc/postgresql/*/*/pg_[hi]*.conf",
	Load: Load{
		Unasked: Reload, Reach: SomeSettings, Syntax: postgresSyntax,
		Starts: []Start{
			// The manual's chapter on pg_settings: the context "postmaster".
			{What: "a new value of a setting that the server marks so, like `shared_buffers`", Find: postgresStarts},
			// pg_ctlcluster(1). Its start.conf only says whether the cluster may start, so a running server has nothing to load from it.
			{What: "`environment` and `pg_ctl.conf`", Files: "/etc/postgresql/*/*/environment /etc/postgresql/*/*/pg_ctl.conf"},
		},
	},
	Log:    Log{Refuses: pattern.Of(`no changes were applied`), Skips: pattern.Of(`was not reloaded`)},
	AtRest: settle.Server{Program: "postgres", HasWorkers: true, Workers: settle.Wait{Call: settle.Epoll, Timeout: 200 * time.Millisecond}},
	Tests: []ConfigTest{
		{
			Name: "postgresql", Each: "/etc/postgresql/*/*/postgresql.conf", User: "postgres", Unit: "postgresql@$1-$2.service",
			Command: "/usr/lib/postgresql/$1/bin/postgres -C data_directory -D /etc/postgresql/$1/$2", Reads: "/etc/postgresql/$1/$2", Judge: dataDirFault,
		},
		{
			Name: "postgresql", Each: "/etc/postgresql/*/*/pg_hba.conf", User: "postgres", Unit: "postgresql@$1-$2.service",
			Command: "/usr/bin/psql --cluster $1/$2 -XwAt -d postgres", Stdin: hbaQuery, Reads: "/etc/postgresql/$1/$2",
			AnyExit: true, Judge: func(_ rootfs.Root, out host.Output) string { return string(out.Stdout) },
		},
	},
	ProgramPackages: "postgresql-[0-9] postgresql-[0-9][0-9] postgresql-[0-9].[0-9]", Processes: "postgres postmaster",
	Data: Data{
		Dirs: "/var/lib/postgresql", Packages: "postgresql postgresql-[0-9] postgresql-[0-9][0-9]", Series: 1,
		IsNotCopied: true, // an update keeps the old cluster
		Marks:       "PG_VERSION", StopSignal: syscall.SIGINT,
		Images: "postgres postgresql postgis pgvector timescaledb", ImageDirs: "/var/lib/postgresql /bitnami/postgresql",
	},
}

var _ = Add(postgresql)

// postgresLine captures the name and the value of a setting. It matches no rule of pg_hba.conf or pg_ident.conf, which have more words.
var postgresLine = pattern.Of(`^\s*([A-Za-z_][\w.$]*)(?:\s*=\s*|\s+|\b)('(?:[^'\\]|\\.|'')*'|[^\s#'=]+)\s*(?:#.*\s*)?$`)

// postgresSyntax is a Syntax. It returns names in lower case, values without their quotes, and no includes.
func postgresSyntax(_, text string) (all Settings) {
	number := 0
	for line := range strings.Lines(text) {
		number++
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' || !strings.ContainsAny(line, " \t='") {
			continue
		}
		parts := postgresLine().FindStringSubmatch(line)
		if parts == nil {
			continue
		}
		s := Setting{Name: strings.ToLower(parts[1]), Value: parts[2], Line: number}
		if s.Value[0] == '\'' {
			s.Value = strings.NewReplacer(`''`, `'`, `\'`, `'`, `\\`, `\`).Replace(s.Value[1 : len(s.Value)-1])
		}
		if !s.Is("include include_dir include_if_exists") {
			all = append(all, s)
		}
	}
	return all
}

// postgresStarts returns the changed settings that only a start loads. It logs in only if the server's program does not list
// each of them as one that a reload loads.
func postgresStarts(c *Change) ([]Setting, error) {
	changed := slices.DeleteFunc(c.Changed(), func(s Setting) bool {
		old, wasSet := c.Before.Last(s.Name)
		now, isSet := c.After.Last(s.Name)
		return wasSet == isSet && old.Value == now.Value // a later line overrides the changed one
	})
	if len(changed) == 0 {
		return nil, nil
	}
	if len(c.Processes) == 0 {
		return nil, ErrNotRunning
	}
	// The list lacks the options for developers, and those of extensions. The server itself answers for these, and after an error.
	listed, _ := c.Ask(postgresProgram(c, "postgres"), "--describe-config")
	listed = "\n" + strings.ToLower(listed)
	isListed := func(s Setting, context string) bool { return strings.Contains(listed, "\n"+s.Name+"\t"+context) }
	changed = slices.DeleteFunc(changed, func(s Setting) bool { return isListed(s, "") && !isListed(s, "postmaster\t") })
	if len(changed) == 0 {
		return nil, nil
	}
	running, err := postgresStartSettings(c)
	if err != nil {
		return slices.DeleteFunc(changed, func(s Setting) bool { return !isListed(s, "") }), err
	}
	return slices.DeleteFunc(changed, func(s Setting) bool {
		own, needsStart := running[s.Name]
		now, isSet := c.After.Last(s.Name)
		return !needsStart || own.staysWith(now.Value, isSet)
	}), nil
}

// A postgresSetting is a row of pg_settings.
type postgresSetting struct {
	Setting, Unit, Vartype, Source, Sourcefile string
	Default                                    string `json:"boot_val"`
}

// postgresStartSettings returns the running server's settings that only a start loads, by name.
func postgresStartSettings(c *Change) (all map[string]postgresSetting, err error) {
	const query = "SELECT json_object_agg(lower(name), s) FROM pg_settings s WHERE context = 'postmaster'"
	answer, err := askByPsql(c, query, "dbname=postgres options='-c search_path=pg_catalog -c role=none -c jit=off'")
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal([]byte(answer), &all); err != nil {
		return nil, fmt.Errorf("read pg_settings: %w", err)
	}
	return all, nil
}

// staysWith reports whether a start would leave the setting as it is, with a new value in the files or with none.
func (p postgresSetting) staysWith(value string, isSet bool) bool {
	switch {
	case p.Source == "command line", path.Base(p.Sourcefile) == "postgresql.auto.conf": // both override the files in /etc
		return true
	case !isSet: // the server asks for a restart after a removal, even that of a default
		return p.Source == "default"
	}
	// The server computes some defaults, like that of wal_buffers.
	return p.spell(value) == p.spell(p.Setting) || (p.Source == "default" && p.spell(value) == p.spell(p.Default))
}

var postgresQuantity = pattern.Of(`^\s*([-+]?(?:0[xX][[:xdigit:]]+|[\d.]+))?\s*([a-zA-Z]*)\s*$`)

// postgresUnits has the units of the manual's "Parameter Names and Values", in bytes and in microseconds.
var postgresUnits = map[string]float64{
	"B": 1, "kB": 1 << 10, "MB": 1 << 20, "GB": 1 << 30, "TB": 1 << 40,
	"us": 1, "ms": 1e3, "s": 1e6, "min": 60e6, "h": 3600e6, "d": 86400e6,
}

// spell returns one spelling for all the ways to write a value of the setting.
func (p postgresSetting) spell(value string) string {
	switch p.Vartype {
	case "bool", "enum":
		switch value = strings.ToLower(value); value {
		case "true", "tru", "tr", "t", "yes", "ye", "y", "1":
			return "on"
		case "false", "fals", "fal", "fa", "f", "no", "n", "of", "0":
			return "off"
		case "archive", "hot_standby": // old names of a wal_level
			return "replica"
		}
	case "integer", "real":
		amount, hasUnit := postgresAmount(value)
		if hasUnit {
			unit, _ := postgresAmount(p.Unit)
			amount /= unit
		}
		if p.Vartype == "integer" {
			amount = math.RoundToEven(amount)
		}
		if !math.IsNaN(amount) {
			return fmt.Sprint(amount)
		}
	}
	return value
}

// postgresAmount returns the size of a text like "8kB", "min" or "0777". It is NaN if the text has another form.
func postgresAmount(text string) (amount float64, hasUnit bool) {
	parts := postgresQuantity().FindStringSubmatch(text)
	if parts == nil {
		return math.NaN(), false
	}
	number := cmp.Or(parts[1], "1")
	if whole, err := strconv.ParseInt(number, 0, 64); err == nil {
		amount = float64(whole)
	} else if amount, err = strconv.ParseFloat(number, 64); err != nil {
		return math.NaN(), false
	}
	if parts[2] == "" {
		return amount, false
	}
	return amount * cmp.Or(postgresUnits[parts[2]], math.NaN()), true
}

// postgresProgram returns one of PostgreSQL's programs: that of the unit's version, or else of any. Debian's programs in PATH are
// Perl scripts that take longer to choose a version than a query takes.
func postgresProgram(c *Change, name string) string {
	_, instance, _ := strings.Cut(c.Unit, "@")
	version, _, _ := strings.Cut(instance, "-")
	if found := rootfs.Root(c.Host.Root).Glob("/usr/lib/postgresql/" + cmp.Or(version, "*") + "/bin/" + name); len(found) > 0 {
		return found[0]
	}
	return name
}

// postgresSocket captures the inode, the directory and the port in a line of /proc/net/unix.
var postgresSocket = pattern.Of(`(?m) (\d+) (\S*)/\.s\.PGSQL\.(\d+)$`)

// askByPsql sends a query to the Unix socket of PostgreSQL or PgBouncer, as the user of that server. A null byte ends each field.
func askByPsql(c *Change, query, login string) (string, error) {
	const maxDescriptors = 256
	sockets := postgresSocket().FindAllStringSubmatch(c.Processes[0].Read("net/unix"), -1)
	for _, p := range c.Processes {
		open := p.Descriptors(maxDescriptors)
		for _, socket := range sockets {
			if !slices.ContainsFunc(open, func(d proc.Descriptor) bool { return d.Target == "socket:["+socket[1]+"]" }) {
				continue
			}
			return askAsUserOf(c, p, postgresProgram(c, "psql"), "--no-psqlrc", "--no-password", "--no-align", "--tuples-only",
				"--field-separator-zero", "--host="+socket[2], "--port="+socket[3], "--dbname="+login, "--command="+query)
		}
	}
	return "", errors.New("it has no Unix socket that this user may see")
}

// askAsUserOf is like Change.Ask, but root runs the program as the user of a process. The program gets none of libpq's variables.
func askAsUserOf(c *Change, p proc.Process, argv ...string) (string, error) {
	command := host.Command{Argv: argv, Dir: "/", Timeout: askTimeout, Unset: []string{"HOME"}}
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "PG") {
			command.Unset = append(command.Unset, name)
		}
	}
	if os.Geteuid() == 0 {
		ids := map[string][]int{}
		for line := range strings.Lines(p.Read("status")) {
			name, numbers, _ := strings.Cut(line, ":")
			for number := range strings.FieldsSeq(numbers) {
				if id, err := strconv.Atoi(number); err == nil {
					ids[name] = append(ids[name], id)
				}
			}
		}
		if len(ids["Uid"]) == 0 || len(ids["Gid"]) == 0 {
			return "", errors.New("its process has ended")
		}
		command.As = &host.Credentials{UID: ids["Uid"][0], GID: ids["Gid"][0], Groups: ids["Groups"]}
	}
	out, err := c.Host.Do(c.Context, command)
	return string(out.Stdout), err
}

// hbaQuery makes a running PostgreSQL parse pg_hba.conf. It skips rules that can never match, since they do not stop a start.
const hbaQuery = `SELECT 'pg_hba.conf, line ' || line_number || ': ' || coalesce(error, 'invalid rule') FROM pg_hba_file_rules
WHERE type IS NULL LIMIT 1`

// dataDirFault checks the permissions of PostgreSQL's data directory, which the server checks only when it starts.
func dataDirFault(root rootfs.Root, out host.Output) string {
	dir := strings.TrimSpace(string(out.Stdout))
	if info, err := os.Stat(root.Path(dir)); err == nil && info.Mode()&0o027 != 0 {
		return fmt.Sprintf("data directory %q has invalid permissions: %04o, and not 0700 or 0750", dir, info.Mode().Perm())
	}
	return ""
}
