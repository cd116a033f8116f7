package e2e

import "testing"

// A Rule is a test on a host that it shares with others.
type Rule struct {
	Name string
	Test func(t *testing.T, m *Machine)
}

// tidies takes away what a rule left behind: golem's journal, the scroll, and the packages that were not there before.
const tidies = `rm -rf /var/lib/golem /root/site
more=$(dpkg-query -W -f '${Package}\n' | grep -vxFf /dev/shm/packages) || exit 0
DEBIAN_FRONTEND=noninteractive dpkg --force-hold --force-depends --purge $more 2>&1`

// Rules tests rules one after the other. Each finds the archive as it was at first, no scroll in force, and no package that
// another rule left.
func (m *Machine) Rules(all ...Rule) {
	m.T.Helper()
	archive := m.Read("/srv/repo/Packages")
	m.Write("/dev/shm/packages", m.Must("dpkg-query", "-W", "-f", "${Package}\n"))
	for i, r := range all {
		if i > 0 {
			m.Destroyed()
			m.Sh(tidies)
			m.Write("/srv/repo/Packages", archive)
			m.rereadArchive()
		}
		m.T.(*testing.T).Run(r.Name, func(t *testing.T) {
			own := *m
			own.T = t
			r.Test(t, &own)
			m.HasRefused = own.HasRefused
		})
	}
}

// TestPackagesComeAndGo has one host for rules of what comes and goes with a package.
func TestPackagesComeAndGo(t *testing.T) {
	t.Parallel()
	Boot(t).Rules(
		Rule{"VirtualPackage", testVirtualPackage},
		Rule{"Cascade", testCascade},
		Rule{"Hold", testHold},
		Rule{"AFileInItsPackagesOwnDirectoryOutlivesThePackage", testAFileInItsPackagesOwnDirectoryOutlivesThePackage},
		Rule{"ALineInTheFileOfAPackageThatComesIsToldTruly", testALineInTheFileOfAPackageThatComesIsToldTruly},
		Rule{"LineInAConffileOutlivesItsPackage", testLineInAConffileOutlivesItsPackage},
		Rule{"AnUpgradeWhoseOldVersionIsNowhereHoldsNothingUp", testAnUpgradeWhoseOldVersionIsNowhereHoldsNothingUp},
		Rule{"TheUnitsOfAPackageAreToldTruly", testTheUnitsOfAPackageAreToldTruly},
		Rule{"VersionAndArchitecture", testVersionAndArchitecture},
	)
}

// TestPackagesThatAskAndFail has one host for rules of packages whose scripts ask, fail, hang or delete.
func TestPackagesThatAskAndFail(t *testing.T) {
	t.Parallel()
	Boot(t).Rules(
		Rule{"AptPurgeRule", testAptPurgeRule},
		Rule{"AptFailingScript", testAptFailingScript},
		Rule{"HookRefuses", testHookRefuses},
		Rule{"LockHeld", testLockHeld},
		Rule{"UsersThatScriptsMakeGoWithTheirPackage", testUsersThatScriptsMakeGoWithTheirPackage},
		Rule{"AKeptLeafKeepsThePackagesBeforeTheOneThatFails", testAKeptLeafKeepsThePackagesBeforeTheOneThatFails},
		Rule{"APackageThatCannotBeFetchedYetIsTriedAgain", testAPackageThatCannotBeFetchedYetIsTriedAgain},
		Rule{"APackageScriptThatHangsIsKilledWithAllItStarted", testAPackageScriptThatHangsIsKilledWithAllItStarted},
		Rule{"Prompts", testPrompts},
	)
}

// TestPackagesOfARunThatIsTakenBack has one host for rules of how packages go when their run is undone.
func TestPackagesOfARunThatIsTakenBack(t *testing.T) {
	t.Parallel()
	Boot(t).Rules(
		Rule{"APackageOfARunThatIsTakenBackIsAsIfItNeverWas", testAPackageOfARunThatIsTakenBackIsAsIfItNeverWas},
		Rule{"APackageThatIsNotPurgedKeepsItsConfiguration", testAPackageThatIsNotPurgedKeepsItsConfiguration},
		Rule{"AStrangersFileThatGoesWithAPackageIsKept", testAStrangersFileThatGoesWithAPackageIsKept},
		Rule{"ConfigurationThatOnlyTheNewVersionHasComesAgain", testConfigurationThatOnlyTheNewVersionHasComesAgain},
	)
}

// TestWholeHostsComeBack has one host for rules of scrolls with packages, units, files and processes.
func TestWholeHostsComeBack(t *testing.T) {
	t.Parallel()
	lawHost(t).Rules(
		Rule{"LawOnARealHost", testLawOnARealHost},
		Rule{"ExactReturnOfAWholeHost", testExactReturnOfAWholeHost},
		Rule{"RollbackBringsARealHostBack", testRollbackBringsARealHostBack},
		Rule{"PartsOnARealHost", testPartsOnARealHost},
	)
}

// TestRunsThatAreCutShort has one host for rules of what ends golem, or what it runs, on the way.
func TestRunsThatAreCutShort(t *testing.T) {
	t.Parallel()
	lawHost(t).Rules(
		Rule{"SignalsAtRandomInstants", testSignalsAtRandomInstants},
		Rule{"InterruptIsToldAsOneAtAnyMoment", testInterruptIsToldAsOneAtAnyMoment},
		Rule{"DpkgKilledUnderAptIsSettled", testDpkgKilledUnderAptIsSettled},
		Rule{"EveryKindSurvivesEveryKill", testEveryKindSurvivesEveryKill},
	)
}

// TestLeavesThatFail has one host for rules of what becomes of a leaf that holds every kind, and fails.
func TestLeavesThatFail(t *testing.T) {
	t.Parallel()
	failHost(t).Rules(
		Rule{"ALeafThatFailsAnywhereIsWhatItWas", testALeafThatFailsAnywhereIsWhatItWas},
		Rule{"ALeafThatIsKeptStandsUpToWhatFailed", testALeafThatIsKeptStandsUpToWhatFailed},
	)
}
