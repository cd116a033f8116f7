package migration

import "testing"

func TestTheReleaseSeriesIsParsedFromAPackageVersion(t *testing.T) {
	for _, c := range []struct {
		version string
		parts   int
		want    string
	}{{"1:10.11.6-0+deb12u1", 2, "10.11"}, {"15+248+deb12u1", 1, "15"}, {"15.8-0+deb12u1", 1, "15"}, {"5:7.0.15-1~deb12u1", 2, "7.0"}, {"2", 2, "2"}} {
		if got := seriesOf(c.version, c.parts); got != c.want {
			t.Errorf("the series of %s is %s, want %s", c.version, got, c.want)
		}
	}
}
