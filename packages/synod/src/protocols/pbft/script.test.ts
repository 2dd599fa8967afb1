import { playPbftScript } from '../../../test/fixtures/pbft/pbft-script.ts'
import { testScripts } from '../../../test/fixtures/scripts/test-scripts.ts'

// Each file in testdata/ is a script: commands for a PBFT cluster, with the events that they must cause. This declares
// one test for each script, and one that the README names them all. With `UPDATE=1`, the tests rewrite the events.

testScripts(new URL('testdata/', import.meta.url), playPbftScript)
