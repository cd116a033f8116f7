package main

// composeTable measures the kind compose beside `compose up -d`.
func composeTable() (string, error) {
	said, err := goTool("test", "golem/e2e/compose", "-vet=off", "-run", "^$", "-bench", "^BenchmarkCompose$", "-benchtime", "1x")
	if err != nil {
		return "", err
	}
	ms := func(name string) float64 { return medianOf(said, "Compose", name+"-ms") }
	if ms("nothing-hand") == 0 {
		return "A compose project is not measured: that needs " + needsHost + ".\n", nil
	}
	return watchedHeader("ten services", "`compose up -d`") +
		watchedRow{"a plan with nothing to do", ms("nothing-golem"), ms("nothing-golem"), ms("nothing-hand"), 1}.String() +
		watchedRow{"one changed service", ms("change-golem"), ms("change-unwatched"), ms("change-hand"), 2}.String(), nil
}
