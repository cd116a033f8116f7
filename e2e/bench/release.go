package main

// releaseTable measures a release by the modules python-app and app, beside the same steps by hand.
func releaseTable() (string, error) {
	const most = 1.5
	table := watchedHeader("a release", "by hand")
	for _, row := range []struct{ benchmark, title string }{
		{"Release", "python-app: Django"},
		{"ExpressRelease", "app: Express, with a spare port"},
	} {
		said, err := goTool("test", "golem/e2e/modules", "-vet=off", "-run", "^$", "-bench", "^Benchmark"+row.benchmark+"$", "-benchtime", "7x")
		if err != nil {
			return "", err
		}
		golem, hand := medianOf(said, row.benchmark, "golem-ms"), medianOf(said, row.benchmark, "hand-ms")
		if hand == 0 {
			return "A release is not measured: that needs " + needsHost + ".\n", nil
		}
		table += watchedRow{row.title, golem, medianOf(said, row.benchmark, "unwatched-ms"), hand, most}.String()
	}
	return table, nil
}
