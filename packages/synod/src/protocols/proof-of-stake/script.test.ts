import { playStakeScript } from '../../../test/fixtures/proof-of-stake/stake-script.ts'
import { testScripts } from '../../../test/fixtures/scripts/test-scripts.ts'

// Each file in testdata/ is a script: commands for validators, such as `epochs 2` to let time pass, and the events
// that those commands must cause. `testScripts` makes a test for each file, which runs the commands with
// `playStakeScript`, and expects the events that are written there. With `UPDATE=1`, it rewrites the file instead.

testScripts(new URL('testdata/', import.meta.url), playStakeScript)
