package steady

import (
	"maps"
	"slices"
	"testing"
)

// during runs f as if the environment asked for a job, and for a shard.
func during(job Job, s shard, f func()) {
	jobs, own := running, ownShard
	defer func() { running, ownShard = jobs, own }()
	running, ownShard = map[Job]bool{job: true}, s
	f()
}

func TestTheShardsTogetherHaveEveryCaseOnce(t *testing.T) {
	const cases, shards = 100, 8
	for name, list := range map[string]func() []int{
		"Some":  func() []int { return Some(t, cases, 3) },
		"First": func() []int { return First(t, cases, 3) },
		"Steps": func() (steps []int) {
			for n := range Steps(t, 5, 40) {
				if n > cases {
					break
				}
				steps = append(steps, n-1)
			}
			return steps
		},
	} {
		var few []int
		during("", shard{3, shards}, func() { few = list() })
		if len(few) != 3 {
			t.Errorf("%s: a usual run has the cases %v, want three", name, few)
		}
		tried := make([]int, cases)
		for number := range uint64(shards) {
			during(Soak, shard{number + 1, shards}, func() {
				taken := list()
				if !slices.IsSorted(taken) || len(taken) > len(few)+cases/shards+1 {
					t.Errorf("%s: shard %d has the cases %v", name, number+1, taken)
				}
				for _, i := range taken {
					tried[i]++
				}
			})
		}
		for i, times := range tried {
			want := 1
			if slices.Contains(few, i) {
				want = shards
			}
			if times != want {
				t.Errorf("%s: %d shards have case %d, want %d", name, times, i, want)
			}
		}
	}
}

func TestEveryShardHasAllOfAnOuterLoop(t *testing.T) {
	during(Soak, shard{3, 8}, func() {
		if got := Outer(t, 3, 1); !slices.Equal(got, []int{0, 1, 2}) {
			t.Errorf("a soak has %v", got)
		}
	})
	during("", shard{3, 8}, func() {
		if got, want := Outer(t, 30, 2), Some(t, 30, 2); !slices.Equal(got, want) {
			t.Errorf("a usual run has %v, want %v", got, want)
		}
	})
}

type skipNoter struct {
	testing.TB
	skipped, failed bool
}

func (s *skipNoter) Skipf(string, ...any) { s.skipped = true }

func (s *skipNoter) Fatalf(string, ...any) { s.failed = true }

func TestSlowTestsRunOnlyInAJobThatIsAskedFor(t *testing.T) {
	defer func(jobs map[Job]bool) { running = jobs }(running)
	for variable, runs := range map[string]bool{
		"CI": false, "GOLEM_HOSTS": true, "GOLEM_SUITE": true, "GOLEM_SOAK": true, "GOLEM_SEARCH": true, "GOLEM_RELEASE": true,
	} {
		running = must(jobsIn(func(name string) string { return map[string]string{variable: "qemu"}[name] }))
		slow := &skipNoter{TB: t}
		Slow(slow, "it boots a host")
		if slow.skipped == runs {
			t.Errorf("with %s, a slow test skips: %v", variable, slow.skipped)
		}
	}
}

func TestAMissingProgramFailsOnlyTheSlowTestsOfCI(t *testing.T) {
	for _, c := range []struct {
		job   Job
		ci    string
		fails bool
	}{{"", "", false}, {"", "true", false}, {hosts, "", false}, {hosts, "true", true}} {
		t.Setenv("CI", c.ci)
		test := &skipNoter{TB: t}
		during(c.job, shard{1, 1}, func() { NeedPrograms(test, "no-such-program") })
		if test.failed != c.fails || test.skipped == c.fails {
			t.Errorf("%+v: failed %v, skipped %v", c, test.failed, test.skipped)
		}
	}
}

func TestAWrongEnvironmentIsRefused(t *testing.T) {
	for _, text := range []string{"3", "0/8", "9/8", "1/0", "-1/8", "a/b", "3/8/1"} {
		if s, err := parseShard(text); err == nil {
			t.Errorf("GOLEM_SHARD=%s is read as %v", text, s)
		}
	}
	if s, err := parseShard("3/8"); err != nil || s != (shard{3, 8}) {
		t.Errorf("GOLEM_SHARD=3/8 is read as %v, %v", s, err)
	}
	if n, err := seedIn("x"); err == nil {
		t.Errorf("GOLEM_SEED=x is read as %d", n)
	}
	release := func(parts string) (map[Job]bool, error) {
		return jobsIn(func(name string) string { return map[string]string{"GOLEM_RELEASE": parts}[name] })
	}
	if jobs, err := release("qemu soak"); err == nil {
		t.Errorf("an unknown part is read as %v", jobs)
	}
	want := map[Job]bool{Soak: false, Search: false, Qemu: true, Large: true, hosts: true}
	if jobs, err := release("qemu large"); err != nil || !maps.Equal(jobs, want) {
		t.Errorf("two parts are read as %v, %v", jobs, err)
	}
}
