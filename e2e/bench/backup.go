package main

import (
	"cmp"
	"fmt"
)

// backupTable measures golem restic, beside restic by hand.
func backupTable() (string, error) {
	said, err := goTool("test", "golem/e2e/modules", "-vet=off", "-run", "^$", "-bench", "^BenchmarkBackup(BySftp)?$", "-benchtime", "1x", "-timeout", "1h")
	if err != nil {
		return "", err
	}
	table := watchedHeader("golem restic", "by hand")
	for _, row := range []struct {
		title, benchmark, work string
		most                   float64
	}{
		{"a backup of 2 GB in 20,000 files", "Backup", "backup", 1.2},
		{"its restore", "Backup", "restore", 1.3},
		{"a rebuild's restore of 1,000 small files, by sftp with 20 ms", "BackupBySftp", "sftp", 2},
		{"the same by golem restic restore", "BackupBySftp", "replace", 2},
	} {
		golem, hand := medianOf(said, row.benchmark, row.work+"-golem-ms"), medianOf(said, row.benchmark, row.work+"-hand-ms")
		if hand == 0 {
			return "A backup is not measured: that needs " + needsHost + ".\n", nil
		}
		unwatched := cmp.Or(medianOf(said, row.benchmark, row.work+"-unwatched-ms"), golem) // only the apply watches a service
		table += watchedRow{row.title, golem, unwatched, hand, row.most}.String()
	}
	return table + fmt.Sprintf("\nAfter a restore, golem's journal has %.0f MiB.\n", medianOf(said, "Backup", "journal-MiB")), nil
}

// backupStopTable measures how long a first backup stops a service, and the time of one without stop.
func backupStopTable() (string, error) {
	said, err := goTool("test", "golem/e2e/modules", "-vet=off", "-run", "^$", "-bench", "^BenchmarkBackupStop$", "-benchtime", "1x", "-timeout", "1h")
	if err != nil {
		return "", err
	}
	table := "| a first backup of 1 GB and a database | golem, ms | beside | ms | ratio | goal | reached |\n|---|---:|---|---:|---:|---:|---|\n"
	for _, row := range []struct {
		title, work, beside, other string
		most                       float64
	}{
		{"a service is stopped", "stop", "1.3.0 (59baf30f)", "released", 0.2},
		{"without `stop`", "plain", "pg_dump and restic", "hand", 1.2},
	} {
		golem, other := medianOf(said, "BackupStop", row.work+"-golem-ms"), medianOf(said, "BackupStop", row.work+"-"+row.other+"-ms")
		if other == 0 {
			return "A backup's stop is not measured: that needs git's history, and " + needsHost + ".\n", nil
		}
		ratio := golem / other
		table += fmt.Sprintf("| %s | %.0f | %s | %.0f | %.2f | ≤ %g | %s |\n", row.title, golem, row.beside, other, ratio, row.most, yesNo(ratio <= row.most))
	}
	return table, nil
}

// backupMemoryText measures the memory of golem restic with a million files.
func backupMemoryText() (string, error) {
	said, err := goTool("test", "golem/e2e/modules", "-vet=off", "-run", "^$", "-bench", "^BenchmarkBackupMemory$", "-benchtime", "1x", "-timeout", "1h")
	if err != nil {
		return "", err
	}
	backup, restore := medianOf(said, "BackupMemory", "backup-MiB"), medianOf(said, "BackupMemory", "restore-MiB")
	if backup == 0 {
		return "A backup's memory is not measured: that needs " + needsHost + ".\n", nil
	}
	return fmt.Sprintf("With a million files, golem takes %.0f MiB to back up and %.0f to restore. Under 100: %s.\n",
		backup, restore, yesNo(max(backup, restore) < 100)), nil
}
