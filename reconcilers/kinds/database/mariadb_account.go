package database

import (
	"cmp"
	"context"
	"crypto/sha1"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
)

// The authentication plugins that golem sets.
const (
	nativePlugin = "mysql_native_password"
	socketPlugin = "unix_socket"
)

// passwordPlugins store a password hash. A new password replaces these methods, and keeps all other ways to log in.
var passwordPlugins = []string{nativePlugin, "mysql_old_password", "ed25519", "parsec"}

// The fields that golem adds to a row of mysql.global_priv when it disables a user.
const (
	commentField = "golem_comment" // MariaDB has no comments on users
	keptField    = "golem_kept"    // golem's grants that stay because the user's objects need them
)

var nativeForm = pattern.Of(`^\*[0-9A-F]{40}$`)

// withoutPassword returns socket authentication, which admits only the Linux user of the same name. An empty password
// would admit anybody.
func (mariaEngine) withoutPassword() []method { return []method{{Plugin: socketPlugin}} }

func (mariaEngine) withPassword(c *catalog, user address, now []method, password string, _ []byte) ([]method, error) {
	want := method{nativePlugin, password}
	if !nativeForm().MatchString(password) {
		once := sha1.Sum([]byte(password))
		want.Hash = fmt.Sprintf("*%X", sha1.Sum(once[:]))
	}
	isPassword := func(m method) bool { return slices.Contains(passwordPlugins, m.Plugin) }
	others := slices.DeleteFunc(slices.Clone(now), isPassword)
	switch {
	case slices.Contains(now, want) && len(others) == len(now)-1:
		return now, nil
	case user.Name+"@"+user.Host == c.Admin && !slices.Contains(now, method{Plugin: socketPlugin}):
		return nil, attrError("password", "golem logs in with this password",
			"golem logs in as this user with its password, and could not undo a change. Change it by hand, and in /root/.my.cnf")
	}
	at := slices.IndexFunc(now, isPassword)
	if at < 0 {
		at = len(others)
	}
	return slices.Insert(others, at, want), nil
}

// An accountRow is the JSON of a row in mysql.global_priv.
type accountRow struct {
	Plugin  string              `json:"plugin"`
	Hash    string              `json:"authentication_string"`
	Or      []accountRow        `json:"auth_or"` // an empty element means the row's own plugin
	Locked  bool                `json:"account_locked"`
	Access  json.Number         `json:"access"`
	Changed json.Number         `json:"password_last_changed"` // 0 after PASSWORD EXPIRE
	TLS     json.Number         `json:"ssl_type"`
	Golem   string              `json:"golem_comment"`
	Kept    map[string][]string `json:"golem_kept"`
}

// loginFields are the fields of a row that putUser sets.
var loginFields = []string{"plugin", "authentication_string", "auth_or", "account_locked", "password_last_changed", "version_id", commentField, keptField}

// readAccount reads a row of mysql.global_priv, given in hex.
func readAccount(row string) (*userEntry, error) {
	text, err := hex.DecodeString(row)
	if err != nil {
		return nil, err
	}
	var account accountRow
	if err := json.Unmarshal(text, &account); err != nil {
		return nil, err
	}
	u := &userEntry{
		credentials: credentials{Row: row}, Login: !account.Locked, Expired: account.Changed == "0", Comment: account.Golem,
		Privileges: map[string][]string{}, kept: account.Kept,
	}
	if account.TLS != noTLS {
		u.tls = string(account.TLS)
	}
	if len(account.Or) == 0 {
		account.Or = []accountRow{{}}
	}
	for _, one := range account.Or {
		if one.Plugin == "" {
			one = account
		}
		u.Methods = append(u.Methods, method{cmp.Or(one.Plugin, nativePlugin), one.Hash})
	}
	if account.Access != "" && account.Access != "0" {
		bits, err := strconv.ParseUint(string(account.Access), 10, 64)
		if err != nil {
			return nil, err
		}
		u.Holds, u.accesses = append(u.Holds, hold{How: holdsGrants}), []access{{Privileges: globalPrivileges(bits), On: "*.*"}}
	}
	if others := otherFields(row); len(others) > 1 || (len(others) == 1 && others["access"] == nil) {
		u.Holds = append(u.Holds, hold{How: holdsSettings})
	}
	return u, nil
}

// otherFields returns the fields of a mysql.global_priv row that golem never sets, or nil if the row cannot be parsed.
func otherFields(row string) map[string]json.RawMessage {
	var fields map[string]json.RawMessage
	if text, err := hex.DecodeString(row); err != nil || json.Unmarshal(text, &fields) != nil {
		return nil
	}
	maps.DeleteFunc(fields, func(name string, _ json.RawMessage) bool { return slices.Contains(loginFields, name) })
	dropPlainTLS(fields)
	return fields
}

// mariaUnlogged turns off the general and slow logs for the session, so that password hashes are not logged.
const mariaUnlogged = "SET SESSION sql_log_off = 1, slow_query_log = 0"

func (c *mariaClient) putUser(ctx context.Context, now *userEntry, to User) error {
	var ways []string
	for _, m := range to.Methods {
		way := quoteMariaName(m.Plugin)
		if m.Hash != "" {
			way += " USING " + quoteMariaText(m.Hash)
		}
		ways = append(ways, way)
	}
	account, identified := accountOf(to.At), " IDENTIFIED VIA "+strings.Join(ways, " OR ")
	statements := []string{mariaUnlogged}
	update := func(value string) {
		statements = append(statements, "UPDATE mysql.global_priv SET Priv = "+value+" "+rowOf(to.At))
	}
	if now == nil {
		now, statements = &userEntry{Login: true}, append(statements, "CREATE USER "+account+identified)
	} else if !slices.Equal(now.Methods, to.Methods) {
		statements = append(statements, "ALTER USER "+account+identified)
	}
	if hasTLS := now.tls != ""; to.TLS && !hasTLS {
		statements = append(statements, "ALTER USER "+account+" REQUIRE SSL")
	} else if hasTLS && !to.TLS {
		statements = append(statements, "ALTER USER "+account+" REQUIRE NONE")
		update(removeTLSFields)
	}
	if to.Closed && now.Comment != closedMark {
		update(fmt.Sprintf("JSON_SET(Priv, '$.%s', %s)", commentField, quoteMariaText(closedMark)))
	}
	if to.Closed && len(to.Given) > 0 {
		update(fmt.Sprintf("JSON_SET(Priv, '$.%s', JSON_COMPACT(%s))", keptField, quoteMariaText(string(host.Encode(to.Given)))))
	}
	if now.Login != to.Login {
		statements = append(statements, "ALTER USER "+account+map[bool]string{true: " ACCOUNT UNLOCK", false: " ACCOUNT LOCK"}[to.Login])
	}
	if !to.Closed && now.Comment != "" {
		update(fmt.Sprintf("JSON_REMOVE(Priv, '$.%s', '$.%s')", commentField, keptField))
	}
	return c.change(ctx, statements...)
}

func rowOf(user address) string {
	return fmt.Sprintf("WHERE User = %s AND Host = %s", quoteMariaText(user.Name), quoteMariaText(user.Host))
}

// everyPrivilege is root's privilege mask on a new server, with all 64 bits set. MariaDB clears the unused bits as soon
// as the account is altered.
const everyPrivilege = "18446744073709551615"

// restoreRow writes back a user's old row of mysql.global_priv if it is equivalent to the current row. That restores the
// password's age, which ALTER USER cannot set.
func (c *mariaClient) restoreRow(ctx context.Context, user address, row string) error {
	out, err := c.query(ctx, "SELECT HEX(Priv) FROM mysql.global_priv "+rowOf(user))
	present := strings.TrimSpace(string(out))
	if err != nil || present == "" || present == row {
		return err
	}
	old, oldErr := readAccount(row)
	now, nowErr := readAccount(present)
	if err := errors.Join(oldErr, nowErr); err != nil {
		return err
	}
	was, is := otherFields(row), otherFields(present)
	bits, err := strconv.ParseUint(string(is["access"]), 10, 64)
	hasAllBits := err == nil && bits > 0 && bits&(bits+1) == 0
	if hasAllBits && string(was["access"]) == everyPrivilege {
		is["access"] = was["access"]
	}
	hasSameLogin := slices.Equal(old.Methods, now.Methods) && old.Login == now.Login && old.Comment == now.Comment && old.tls == now.tls
	if !hasSameLogin || !reflect.DeepEqual(was, is) {
		return nil
	}
	return c.change(ctx, mariaUnlogged, "UPDATE mysql.global_priv SET Priv = UNHEX("+quoteMariaText(row)+") "+rowOf(user), "FLUSH PRIVILEGES")
}

func (c *mariaClient) dropUser(ctx context.Context, at address) error {
	return c.change(ctx, "DROP USER IF EXISTS "+accountOf(at))
}
