package database

import "testing"

func TestTheRelayCastsOnlyTheFloatsInAQueryForRows(t *testing.T) {
	const start = "SELECT /*!40001 SQL_NO_CACHE */ "
	for sql, want := range map[string]string{
		start + "`id`, `f` FROM `t`":                                   start + "`id`, CAST(`f` AS DOUBLE) FROM `t`",
		start + "`f`, row_start, row_end FROM `t` FOR SYSTEM_TIME ALL": start + "CAST(`f` AS DOUBLE), row_start, row_end FROM `t` FOR SYSTEM_TIME ALL",
		start + "`a`` FROM ``t\n`, `f` FROM `odd``one` WHERE TRUE":     start + "CAST(`a`` FROM ``t\n` AS DOUBLE), `f` FROM `odd``one` WHERE TRUE",
		start + "`f` FROM `other`":                                     "",
		start + "* FROM `t`":                                           "",
		"SELECT `f` FROM `t`":                                          "",
	} {
		r := floatRelay{columns: map[string][]string{"t": {"f"}, "odd`one": {"a` FROM `t\n"}}, isCast: map[string]bool{}}
		got, isCast := r.cast(sql), r.isCast["t"] || r.isCast["odd`one"]
		if isCast != (want != "") || (isCast && got != want) || (!isCast && got != sql) {
			t.Errorf("%q becomes %q, and counts as cast: %t", sql, got, isCast)
		}
	}
}
