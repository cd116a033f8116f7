package servers

import (
	"slices"
	"testing"
)

func TestPostgreSQLsSettingsAreReadInEachSpelling(t *testing.T) {
	got := postgresSyntax("", "Work_Mem=4MB#more\n# port = 1\nlc_time 'C'\na.b = 'it''s # here' # more\ninclude_dir 'conf.d'\n"+
		"local all postgres peer\nmap system role\nunfinished =\nword\n")
	want := Settings{{Name: "work_mem", Value: "4MB", Line: 1}, {Name: "lc_time", Value: "C", Line: 3}, {Name: "a.b", Value: "it's # here", Line: 4}}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestOnlyAnotherValueNeedsAStartOfPostgreSQL(t *testing.T) {
	buffers := postgresSetting{Setting: "16384", Unit: "8kB", Vartype: "integer", Source: "configuration file", Default: "1024"}
	computed := postgresSetting{Setting: "512", Unit: "8kB", Vartype: "integer", Source: "default", Default: "-1"}
	for _, c := range []struct {
		running postgresSetting
		value   string // "" removes the setting
		stays   bool
	}{
		{buffers, "128MB", true},
		{buffers, "0.125 GB", true},
		{buffers, "0x4000", true},
		{buffers, "256MB", false},
		{buffers, "128M", false},
		{buffers, "1024", false},
		{buffers, "", false},
		{computed, "-1", true},
		{computed, "4MB", true},
		{computed, "", true},
		{postgresSetting{Setting: "60", Unit: "min", Vartype: "integer"}, "1h", true},
		{postgresSetting{Setting: "100", Vartype: "integer"}, "100MB", false},
		{postgresSetting{Setting: "0777", Vartype: "integer"}, "511", true},
		{postgresSetting{Setting: "on", Vartype: "bool"}, "True", true},
		{postgresSetting{Setting: "on", Vartype: "bool"}, "no", false},
		{postgresSetting{Setting: "shop", Vartype: "string"}, "Shop", false},
		{postgresSetting{Setting: "100", Vartype: "integer", Sourcefile: "/data/postgresql.auto.conf"}, "150", true},
	} {
		if got := c.running.staysWith(c.value, c.value != ""); got != c.stays {
			t.Errorf("%+v stays with %q: %t", c.running, c.value, got)
		}
	}
}
