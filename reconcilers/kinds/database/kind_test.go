package database

import (
	"encoding/json"
	"maps"
	"strings"
	"testing"

	"golem/reconcilers/port"
	"golem/scrolls"
)

func TestInvalidArgumentsAreRejectedWithoutAHost(t *testing.T) {
	for _, c := range []struct {
		kind  *port.Kind
		attrs scrolls.Attrs
		want  string
	}{
		{&DatabaseKind, scrolls.Attrs{"engine": "mysql"}, "Unknown engine"},
		{&DatabaseKind, scrolls.Attrs{"port": json.Number("0")}, "Not a port"},
		{&DatabaseKind, scrolls.Attrs{"name": "a\nb"}, "Not a name"},
		{&DatabaseKind, scrolls.Attrs{"name": strings.Repeat("é", 32)}, "Not a name"},
		{&DatabaseKind, scrolls.Attrs{"engine": mariadb, "name": "a "}, "Not a name"},
		{&DatabaseKind, scrolls.Attrs{"engine": mariadb, "owner": "a"}, "Argument has no effect"},
		{&DatabaseKind, scrolls.Attrs{"engine": mariadb, "extensions": []any{"a"}}, "Argument has no effect"},
		{&DatabaseKind, scrolls.Attrs{"encoding": "UTF8'"}, "Not a name"},
		{&DatabaseKind, scrolls.Attrs{"extensions": []any{"a", "a"}}, "Extension is listed twice"},
		{&UserKind, scrolls.Attrs{"name": "pg_monitor"}, "Name is reserved"},
		{&UserKind, scrolls.Attrs{"name": "golem_read_shop"}, "Name is reserved"},
		{&UserKind, scrolls.Attrs{"host": "localhost"}, "Argument has no effect"},
		{&UserKind, scrolls.Attrs{"engine": mariadb, "host": "a b"}, "Not a host"},
		{&UserKind, scrolls.Attrs{"password": ""}, "Not a password"},
		{&UserKind, scrolls.Attrs{"grants": map[string]any{"shop": "ALL"}}, "Unknown grant"},
		{&UserKind, scrolls.Attrs{"member_of": []any{""}}, "Not a name"},
		{&UserKind, scrolls.Attrs{"member_of": []any{"shop"}}, "Not a role"},
		{&UserKind, scrolls.Attrs{"member_of": []any{"public"}}, "Not a role"},
		{&UserKind, scrolls.Attrs{"member_of": []any{"pg_database_owner"}}, "Not a role"},
		{&UserKind, scrolls.Attrs{"member_of": []any{"golem_read_shop"}}, "Role is managed by golem"},
		{&UserKind, scrolls.Attrs{"require_tls": true}, "Argument has no effect"},
	} {
		a := scrolls.Attrs{"name": "shop"}
		maps.Copy(a, c.attrs)
		if problems := c.kind.Check(a); len(problems) != 1 || problems[0].Summary != c.want {
			t.Errorf("%v: %+v, want %q", c.attrs, problems, c.want)
		}
	}
}

func TestAGlyphKeyOmitsDefaultsAndParsesBackToTheSameUser(t *testing.T) {
	for want, a := range map[scrolls.Key]scrolls.Attrs{
		"database_user:a":                        {"name": "a", "engine": postgresql, "port": json.Number("5432")},
		"database_user:a%3Ab:postgresql:5433":    {"name": "a:b", "port": json.Number("5433")},
		"database_user:a:mariadb":                {"name": "a", "engine": mariadb, "host": "LocalHost"},
		"database_user:a:mariadb:3307:@10.0.%25": {"name": "a", "engine": mariadb, "host": "10.0.%", "port": json.Number("3307")},
	} {
		if key := UserKind.KeyOf(a); key != want {
			t.Errorf("%v has the key %s, want %s", a, key, want)
		}
		if found := addressesOf(userKind, string(want)); len(found) != 1 || UserKind.KeyOf(found[0].attrs()) != want {
			t.Errorf("%s is read as %+v", want, found)
		}
	}
}

func TestAMariaDBGrantIsRefusedIfTheEscapedDatabaseNameIsTooLong(t *testing.T) {
	fits := strings.Repeat("é", 50) + strings.Repeat("_", 7)
	for name, isRefused := range map[string]bool{fits: false, fits + "a": true} {
		if err := checkPattern(address{Engine: mariadb}, name); (err != nil) != isRefused {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestLongDatabaseNamesGetDistinctRoles(t *testing.T) {
	long := strings.Repeat("é", 31)
	if a, b := groupOf(long+"a", "write"), groupOf(long+"b", "write"); a == b || len(a) > maxPostgreSQLName || strings.ToValidUTF8(a, "") != a {
		t.Errorf("%q and %q", a, b)
	}
}
