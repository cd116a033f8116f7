package main

import (
	"strings"
	"testing"
)

func TestTheServersTableHasMediansOverTheBareCommands(t *testing.T) {
	text := serverText(`BenchmarkServer/bare-2    1  9 ns/op  20.00 ms/change  1000 ms/destroy  2000 ms/first  10.00 ms/idle
BenchmarkServer/golem-2   1  9 ns/op  3060 ms/change  1500 ms/destroy  9000 ms/first  15.00 ms/idle
BenchmarkServer/golem-2   1  9 ns/op  3060 ms/change  1500 ms/destroy  5000 ms/first  15.00 ms/idle
BenchmarkServer/golem-2   1  9 ns/op  3060 ms/change  1500 ms/destroy  5800 ms/first  15.00 ms/idle
BenchmarkServer/unwatched-2 1 9 ns/op 60.00 ms/change  1500 ms/destroy  2800 ms/first  15.00 ms/idle
BenchmarkServer/Ansible-2 1  9 ns/op  8000 ms/change  20000 ms/first  7000 ms/idle
`)
	for _, row := range []string{
		"| first apply | 5800 | 3000 | 2000 | 2.90 | 1.40 | ≤ 1.5 | yes |",
		"| one file changed, and a reload | 3060 | 3000 | 20 | 153.00 | 3.00 | ≤ 2.5 | no |",
		"| destroy | 1500 | 0 | 1000 | 1.50 | 1.50 | ≤ 2 | yes |",
		"Ansible: first apply, 20000 ms; nothing to do, 7000 ms; one file changed, and a reload, 8000 ms.",
	} {
		if !strings.Contains(text, row) {
			t.Errorf("the table has no row %s:\n%s", row, text)
		}
	}
}

func TestTheTableOfDebiansListsJudgesByTheClock(t *testing.T) {
	text := listsText("BenchmarkDebiansLists-2 3 9 ns/op 1000 bare-ms/destroy 3000 bare-ms/first " +
		"1.900 cpu/destroy 1.600 cpu/first 2.100 wall/destroy 1.400 wall/first\n")
	want := "|\n| first apply | 3000 | 1.4 | 1.6 | ≤ 1.5 | yes |\n| destroy | 1000 | 2.1 | 1.9 | ≤ 2 | no |\n"
	if !strings.HasSuffix(text, want) {
		t.Errorf("the table is\n%s", text)
	}
}

func TestTheDailyTableComparesWithTheReleaseAndWithSSH(t *testing.T) {
	text := dailyText(`BenchmarkAgainstRelease-2 1 5000 1.1.0-ms/first 4800 1.4.0-ms/first 4800 today-ms/first
BenchmarkAgainstRelease-2 1 2000 1.1.0-ms/first-unwatched 1800 1.4.0-ms/first-unwatched 1800 today-ms/first-unwatched
BenchmarkAgainstRelease-2 1 3200 1.1.0-ms/change 3175 1.3.0-ms/change 3140 today-ms/change
BenchmarkAgainstRelease-2 1 200 1.1.0-ms/change-unwatched 175 1.3.0-ms/change-unwatched 140 today-ms/change-unwatched
BenchmarkOnAHost-2 41 1.400 on/ssh-true
`)
	for _, row := range []string{
		"| first apply | 4800 | 3000 | 0.96 | 0.90 | ≤ 1 | yes | 1.00 | 1.00 |", "reload | 3140 | 3000 | 0.98 | 0.70 | ≤ 0.6 | no |", "| 1.40 | ≤ 1.5 | yes |",
		"0.99 of the time of 1.3.0 (59baf30f), and 0.80 without the watch. The goal for that is at most 0.75; reached: no",
	} {
		if !strings.Contains(text, row) {
			t.Errorf("no %q in:\n%s", row, text)
		}
	}
}
