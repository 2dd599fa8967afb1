import { playMiningScript } from '../../../test/fixtures/proof-of-work/mining-script.ts'
import { testScripts } from '../../../test/fixtures/scripts/test-scripts.ts'

// Each file in testdata/ is a scenario for a group of miners, such as a double spend. It says who mines when, and lists
// the events that must follow. `testScripts` declares a test for each file, which plays it and compares the events, and
// one more test that the protocol's README names exactly these files.
//
// To record new events, run the tests with `UPDATE=1`, and review the changes to the files.

testScripts(new URL('testdata/', import.meta.url), playMiningScript)
