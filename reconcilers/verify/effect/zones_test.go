package effect

import (
	"slices"
	"testing"
	"time"
)

func TestZonesAreReadFromBindsOwnListing(t *testing.T) {
	const settings = `options {
	directory "/var/cache/bind";
};
view "inside" {
	zone "a.test." IN {
		type master;
		file "db.a";
		allow-update {
			key "k";
		};
	};
	zone "copy.test" {
		type secondary;
		file "db.copy";
	};
};
zone "b.test" {
	type primary;
	file "/var/lib/bind/db.b";
	allow-update {
		"none";
	};
};
zone "c.test" {
	type primary;
	file "/etc/bind/db.c";
	update-policy local;
};
`
	want := []zone{{"a.test/IN/inside", "/var/cache/bind/db.a", true}, {"b.test/IN", "/var/lib/bind/db.b", false}, {"c.test/IN", "/etc/bind/db.c", true}}
	if got := zonesIn(settings); !slices.Equal(got, want) {
		t.Errorf("the zones are %v, want %v", got, want)
	}
}

func TestAZoneHasTheVersionThatBindLoggedAsLoaded(t *testing.T) {
	const (
		loads   = "zone a.test/IN (unsigned): loaded serial 2"
		serial  = "zone a.test/IN (unsigned): ixfr-from-differences: new serial (1) out of range [3 - 2147483649]"
		refuses = "zone a.test/IN (unsigned): not loaded due to errors."
	)
	writes := []change{{at: 10, to: "new"}, {at: 20, to: "old"}}
	for _, c := range []struct {
		name            string
		log             map[time.Duration]string
		loaded, refusal string
	}{
		{"the undo is refused", map[time.Duration]string{11: loads, 21: serial, 22: refuses}, "new", serial},
		{"both are loaded", map[time.Duration]string{11: loads, 21: loads}, "old", ""},
		{"both are refused", map[time.Duration]string{11: serial, 12: refuses, 22: refuses}, "old", refuses},
		{"others are loaded", map[time.Duration]string{9: loads, 11: "zone aa.test/IN: loaded serial 1", 12: "zone a.test/IN (signed): loaded serial 1"}, "old", ""},
	} {
		var lines []logLine
		for at := range time.Duration(30) {
			lines = append(lines, logLine{text: c.log[at], at: at})
		}
		got, refusal := zone{id: "a.test/IN"}.loadAfter(writes, "old", lines), ""
		if got.refusal != nil {
			refusal = got.refusal.text
		}
		if got.loaded != c.loaded || refusal != c.refusal {
			t.Errorf("%s: BIND has %q, and refuses with %q", c.name, got.loaded, refusal)
		}
	}
}
