package servers

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"golem/internal/pattern"
)

// pgbouncerNoReload has the settings with CF_NO_RELOAD in src/main.c of 1.18 or 1.24.
const pgbouncerNoReload = "disable_pqexec job_name listen_addr listen_backlog listen_port pidfile pkt_buf resolv_conf service_name " +
	"so_reuseport track_extra_parameters unix_socket_dir unix_socket_group unix_socket_mode user"

// pgbouncerWithoutDefault has the settings without a default in src/main.c. A reload resets only the others before it reads the file.
const pgbouncerWithoutDefault = "auth_dbname auth_file auth_ident_file auth_user conffile verbose"

var pgbouncer = &Server{
	Name: "PgBouncer", Units: "pgbouncer", Settings: "/etc/pgbouncer/pgbouncer.ini", Loads: pattern.Of(`^\s*auth_(hba_|ident_)?file\b`),
	HasSemicolonComments: true,
	Load: Load{
		Unasked: Reload, Reach: SomeSettings, Syntax: iniSyntax,
		Starts: []Start{
			{
				What: "its addresses, sockets and user, and a few more like `pkt_buf`",
				Find: func(c *Change) ([]Setting, error) { return pgbouncerOwn(c.Changed()).Named(pgbouncerNoReload), nil },
			},
			{
				What: "the removal of a line in `[users]`, or of a setting without a default like `auth_user`",
				Find: func(c *Change) ([]Setting, error) {
					removed := pgbouncerRemoved(c)
					return append(removed.Named("users:*"), pgbouncerOwn(removed).Named(pgbouncerWithoutDefault)...), nil
				},
			},
		},
		Costs: []Cost{
			{
				// config_postprocess in src/janitor.c. The databases that "*" has opened stay.
				Loss: "ends the sessions of a database", While: "the change removes that database",
				Applies: func(c *Change) (bool, error) {
					return slices.ContainsFunc(pgbouncerRemoved(c).Named("databases:*"), func(s Setting) bool { return s.Name != "*" }), nil
				},
			},
			{Loss: "ends the sessions whose server connection it renews", While: "`server_fast_close` is 1", Applies: pgbouncerClosesFast},
			// PAUSE and DISABLE outlast a reload.
			{Loss: "undoes an operator's SET", While: "the server runs with a value that its file lacks", Applies: pgbouncerHasSetValues},
		},
	},
	Log: Log{Refuses: pattern.Of(`config file loading failed`)},
}

var _ = Add(pgbouncer)

// pgbouncerOwn returns the settings of the section [pgbouncer]. An included file needs no heading.
func pgbouncerOwn(all Settings) Settings { return all.Named("pgbouncer:* :*") }

// pgbouncerRemoved returns the settings that their section no longer has after a change.
func pgbouncerRemoved(c *Change) Settings {
	return slices.DeleteFunc(c.Changed(), func(old Setting) bool {
		return slices.ContainsFunc(c.After, func(s Setting) bool { return s.Name == old.Name && (s.Scope == old.Scope || s.Scope == "") })
	})
}

// pgbouncerClosesFast reports whether a reload closes server connections that are in use; see server_fast_close in pgbouncer(5).
// A reload renews those of a changed database, and all of them if they use TLS.
func pgbouncerClosesFast(c *Change) (bool, error) {
	if fast, isSet := pgbouncerOwn(c.After).Last("server_fast_close"); !isSet || fast.Value == "0" {
		return false, nil
	}
	mode, hasMode := pgbouncerOwn(c.After).Last("server_tls_sslmode")
	isOld := func(s Setting) bool { return len(c.Before.Named(folded(s.Scope+":"+s.Name))) > 0 }
	changed := c.Changed()
	renewsSome := slices.ContainsFunc(changed.Named("databases:*"), isOld) || len(changed.Named("server_tls_*")) > 0
	return renewsSome || (hasMode && mode.Value != "disable"), nil
}

// pgbouncerHasSetValues asks the console for its settings. The server's own user may log in there as "pgbouncer"; see pgbouncer(1).
func pgbouncerHasSetValues(c *Change) (bool, error) {
	before := pgbouncerOwn(c.Before)
	dir, hasDir := before.Last("unix_socket_dir")
	admins, _ := before.Last("admin_users")
	hasNoConsole := hasDir && dir.Value == "" && admins.Value == ""
	if len(c.Processes) == 0 || hasNoConsole {
		return false, nil
	}
	answer, err := askByPsql(c, "SHOW CONFIG", "dbname=pgbouncer user=pgbouncer")
	if err != nil {
		return false, err
	}
	return pgbouncerDiffers(answer, before, pgbouncerOwn(c.After)), nil
}

// pgbouncerDiffers reports whether a reload would reset a value in the answer to SHOW CONFIG that no version of the file has.
func pgbouncerDiffers(answer string, before, after Settings) bool {
	for line := range strings.Lines(answer) {
		fields := strings.Split(strings.TrimSuffix(line, "\n"), "\x00")
		if len(fields) != 4 || fields[3] != "yes" { // key, value, default, changeable
			continue
		}
		name, value, byDefault := fields[0], fields[1], fields[2]
		isKeptBy := func(all Settings) bool {
			if s, isSet := all.Last(name); isSet {
				return pgbouncerSame(value, s.Value)
			}
			return pgbouncerSame(value, byDefault) || Setting{Name: name}.Is(pgbouncerWithoutDefault)
		}
		if !isKeptBy(before) && !isKeptBy(after) {
			return true
		}
	}
	return false
}

// pgbouncerSame reports whether the console shows a written value. It rounds a time to six digits.
func pgbouncerSame(shown, written string) bool {
	a, errShown := strconv.ParseFloat(shown, 64)
	b, errWritten := strconv.ParseFloat(written, 64)
	if whole, err := strconv.ParseInt(written, 0, 64); err == nil && float64(whole) == a { // octal or hexadecimal
		return errShown == nil
	}
	if errShown == nil && errWritten == nil {
		return math.Abs(a-b) <= math.Abs(b)*1e-5
	}
	return strings.EqualFold(strings.Join(strings.Fields(shown), " "), written)
}
