import { playPaxosScript } from '../../../test/fixtures/paxos/paxos-script.ts'
import { testScripts } from '../../../test/fixtures/scripts/test-scripts.ts'

// Each file in testdata/ is one test: a script of commands for a cluster, each followed by its expected output.
testScripts(new URL('testdata/', import.meta.url), playPaxosScript)
