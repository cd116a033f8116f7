package steady

import "testing"

func TestOnlyAPlainMakeTestDrawsFewerCases(t *testing.T) {
	defer func(was bool) { drawsAll = was }(drawsAll)
	for _, c := range []struct {
		name, value string
		want        int
	}{
		{"", "", 2},
		{"GOLEM_LAWS", "full", 4},
		{"GOLEM_HOSTS", "1", 4},
		{"GOLEM_SOAK", "1", 4},
		{"GOLEM_SEARCH", "1", 4},
		{"GOLEM_RELEASE", "qemu", 4},
	} {
		env := map[string]string{c.name: c.value}
		jobs := must(jobsIn(func(name string) string { return env[name] }))
		drawsAll = must(drawsAllIn(env["GOLEM_LAWS"], jobs))
		if got := Draws(4); got != c.want || Draws(1) != 1 {
			t.Errorf("with %v, a law draws %d of 4 cases and %d of 1; want %d and 1", env, got, Draws(1), c.want)
		}
	}
	if _, err := drawsAllIn("all", nil); err == nil {
		t.Error("GOLEM_LAWS=all is accepted")
	}
}
