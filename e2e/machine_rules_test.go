package e2e

import "testing"

// A rule is a test on a host that it shares with others.
type rule struct {
	name string
	test func(t *testing.T, m *machine)
}

// tidies takes away what a rule left behind: golem's journal, the scroll, and the packages that were not there before.
const tidies = `rm -rf /var/lib/golem /root/site
more=$(dpkg-query -W -f '${Package}\n' | grep -vxFf /dev/shm/packages) || exit 0
DEBIAN_FRONTEND=noninteractive dpkg --force-hold --force-depends --purge $more 2>&1`

// rules tests rules one after the other. Each finds the archive as it was at first, no scroll in force, and no package that
// another rule left.
func (m *machine) rules(all ...rule) {
	m.t.Helper()
	archive := m.read("/srv/repo/Packages")
	m.write("/dev/shm/packages", m.must("dpkg-query", "-W", "-f", "${Package}\n"))
	for i, r := range all {
		if i > 0 {
			m.destroyed()
			m.sh(tidies)
			m.write("/srv/repo/Packages", archive)
			m.rereadArchive()
		}
		m.t.(*testing.T).Run(r.name, func(t *testing.T) {
			own := *m
			own.t = t
			r.test(t, &own)
			m.hasRefused = own.hasRefused
		})
	}
}

// TestPackagesComeAndGo has one host for rules of what comes and goes with a package.
func TestPackagesComeAndGo(t *testing.T) {
	t.Parallel()
	boot(t).rules(
		rule{"VirtualPackage", testVirtualPackage},
		rule{"Cascade", testCascade},
		rule{"Hold", testHold},
		rule{"AFileInItsPackagesOwnDirectoryOutlivesThePackage", testAFileInItsPackagesOwnDirectoryOutlivesThePackage},
		rule{"ALineInTheFileOfAPackageThatComesIsToldTruly", testALineInTheFileOfAPackageThatComesIsToldTruly},
		rule{"LineInAConffileOutlivesItsPackage", testLineInAConffileOutlivesItsPackage},
		rule{"AnUpgradeWhoseOldVersionIsNowhereHoldsNothingUp", testAnUpgradeWhoseOldVersionIsNowhereHoldsNothingUp},
		rule{"TheUnitsOfAPackageAreToldTruly", testTheUnitsOfAPackageAreToldTruly},
		rule{"VersionAndArchitecture", testVersionAndArchitecture},
	)
}

// TestPackagesThatAskAndFail has one host for rules of packages whose scripts ask, fail, hang or delete.
func TestPackagesThatAskAndFail(t *testing.T) {
	t.Parallel()
	boot(t).rules(
		rule{"AptPurgeRule", testAptPurgeRule},
		rule{"AptFailingScript", testAptFailingScript},
		rule{"HookRefuses", testHookRefuses},
		rule{"LockHeld", testLockHeld},
		rule{"UsersThatScriptsMakeGoWithTheirPackage", testUsersThatScriptsMakeGoWithTheirPackage},
		rule{"AKeptLeafKeepsThePackagesBeforeTheOneThatFails", testAKeptLeafKeepsThePackagesBeforeTheOneThatFails},
		rule{"APackageThatCannotBeFetchedYetIsTriedAgain", testAPackageThatCannotBeFetchedYetIsTriedAgain},
		rule{"APackageScriptThatHangsIsKilledWithAllItStarted", testAPackageScriptThatHangsIsKilledWithAllItStarted},
		rule{"Prompts", testPrompts},
	)
}

// TestPackagesOfARunThatIsTakenBack has one host for rules of how packages go when their run is undone.
func TestPackagesOfARunThatIsTakenBack(t *testing.T) {
	t.Parallel()
	boot(t).rules(
		rule{"APackageOfARunThatIsTakenBackIsAsIfItNeverWas", testAPackageOfARunThatIsTakenBackIsAsIfItNeverWas},
		rule{"APackageThatIsNotPurgedKeepsItsConfiguration", testAPackageThatIsNotPurgedKeepsItsConfiguration},
		rule{"AStrangersFileThatGoesWithAPackageIsKept", testAStrangersFileThatGoesWithAPackageIsKept},
		rule{"ConfigurationThatOnlyTheNewVersionHasComesAgain", testConfigurationThatOnlyTheNewVersionHasComesAgain},
	)
}

// TestWholeHostsComeBack has one host for rules of scrolls with packages, units, files and processes.
func TestWholeHostsComeBack(t *testing.T) {
	t.Parallel()
	lawHost(t).rules(
		rule{"LawOnARealHost", testLawOnARealHost},
		rule{"ExactReturnOfAWholeHost", testExactReturnOfAWholeHost},
		rule{"RollbackBringsARealHostBack", testRollbackBringsARealHostBack},
		rule{"PartsOnARealHost", testPartsOnARealHost},
	)
}

// TestRunsThatAreCutShort has one host for rules of what ends golem, or what it runs, on the way.
func TestRunsThatAreCutShort(t *testing.T) {
	t.Parallel()
	lawHost(t).rules(
		rule{"SignalsAtRandomInstants", testSignalsAtRandomInstants},
		rule{"InterruptIsToldAsOneAtAnyMoment", testInterruptIsToldAsOneAtAnyMoment},
		rule{"DpkgKilledUnderAptIsSettled", testDpkgKilledUnderAptIsSettled},
		rule{"EveryKindSurvivesEveryKill", testEveryKindSurvivesEveryKill},
	)
}

// TestLeavesThatFail has one host for rules of what becomes of a leaf that holds every kind, and fails.
func TestLeavesThatFail(t *testing.T) {
	t.Parallel()
	failHost(t).rules(
		rule{"ALeafThatFailsAnywhereIsWhatItWas", testALeafThatFailsAnywhereIsWhatItWas},
		rule{"ALeafThatIsKeptStandsUpToWhatFailed", testALeafThatIsKeptStandsUpToWhatFailed},
	)
}
