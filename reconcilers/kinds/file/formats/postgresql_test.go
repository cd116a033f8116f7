package formats

import "testing"

func TestPostgreSQLReadsTheDeclaredValue(t *testing.T) {
	wish := func(value any, names ...string) Wish {
		return Wish{Steps: steps(names...), Value: value, Dialect: "postgresql"}
	}
	runLineCases(t, ini, []lineCase{
		{"a list is quoted", "port = 1\n", wish("localhost,127.0.0.12", "listen_addresses"), "port = 1\nlisten_addresses = 'localhost,127.0.0.12'\n", ""},
		{"a size is bare", "work_mem = 4MB\t# min 64kB\n", wish("1GB", "work_mem"), "work_mem = 1GB\t# min 64kB\n", ""},
		{"a fraction with a unit is quoted", "a = 1\n", wish("1.5GB", "a"), "a = '1.5GB'\n", ""},
		{"a name with one dot is quoted", "a = db.local\n", wish("db.local", "a"), "a = 'db.local'\n", ""},
		{"an empty text is quoted", "a = 1\n", wish("", "a"), "a = ''\n", ""},
		{"quotes stay", "a = 'x # y' # it's so\n", wish("z", "a"), "a = 'z' # it's so\n", ""},
		{"quotes and backslashes", "a = 1\n", wish(`it's "a\b"`, "a"), `a = 'it''s "a\\b"'` + "\n", ""},
		{"other escapes are no change", `a = 'it\'s \101'` + "\n", wish("it's A", "a"), `a = 'it\'s \101'` + "\n", ""},
		{"a switch", "ssl = yes\n", wish(false, "ssl"), "ssl = off\n", ""},
		{"any case, and the last line", "timezone = a\nTimeZone = b\n", wish("UTC", "timezone"), "timezone = a\nTimeZone = UTC\n", ""},
		{"no equals sign", "a  'host=x'\n", wish("host=y", "a"), "a  'host=y'\n", ""},
		{"an extension's setting", "", wish("all", "pg_stat_statements", "track"), "pg_stat_statements.track = all\n", ""},
		{"the scroll's own quotes are no change", "a = 'x,y'\n", wish("'x,y'", "", "a"), "a = 'x,y'\n", ""},
		{"a name that would stop the server", "", wish("1", "work-mem"), "", "no name of a setting"},
	})
}
