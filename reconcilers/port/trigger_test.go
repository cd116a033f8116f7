package port_test

import (
	"testing"

	"golem/reconcilers/port"
	"golem/scrolls"
)

func TestATriggerMatchesShortAndUnescapedKeys(t *testing.T) {
	t.Parallel()
	colon := scrolls.MakeKey("file", "/srv/u/app:8080.conf")
	release := scrolls.MakeKey("archive", "/opt/shop", "shop-1.1.tar.gz")
	for _, c := range []struct {
		on   string
		key  scrolls.Key
		want bool
	}{
		{"file:/srv/u/app:8080.conf", colon, true},
		{"file:/srv/u/*:8080.conf", colon, true},
		{"file:/srv/u/app%3A8080.conf", colon, true},
		{"file:/srv/u/app", colon, false},
		{"file:/srv/a[1]%.conf", scrolls.MakeKey("file", "/srv/a[1]%.conf"), true},
		{"archive:/opt/shop", release, true},
		{"archive:/opt/sho", release, false},
		{"archive:/opt/shop:shop-1.0.tar.gz", release, false},
		{"line:/etc/hosts", scrolls.MakeKey("line", "/etc/hosts", "::1 a/b"), true},
		{"service:nginx", "service:nginx.service", true},
		{"service:nginx", "service:nginx.socket", false},
		{"service:sync", "service:sync.service:ada", false},
		{"service:sync:ada", "service:sync.service:ada", true},
		{"apt:libc6", "apt:libc6:i386", false},
		{"command:a", "command:a.service", false},
	} {
		if got := (port.Trigger{On: []string{c.on}}).Matches(c.key); got != c.want {
			t.Errorf("%q matches %s: %v, want %v", c.on, c.key, got, c.want)
		}
	}
}
