import { conversationInOrder, roundsKeptApart } from '../../../test/fixtures/ben-or/conversations.ts'
import { testScripts } from '../../../test/fixtures/scripts/test-scripts.ts'

// Each file in testdata/ is the transcript of one run of Ben-Or's algorithm, which the README discusses. `testScripts`
// makes a test for each file, which repeats the run and expects the same text. With `UPDATE=1`, it rewrites the file.

/** Repeats the run that this file records, and returns its transcript. */
function transcriptFor(fileName: string): string {
  if (fileName === 'kept-apart.txt') {
    // An adversary orders the messages so that three nodes fail to agree, round after round.
    const seed = 5
    const rounds = 12
    return roundsKeptApart(seed, rounds)
  }

  // three-disagree.txt: three nodes propose these bits, and their messages arrive in the order of sending.
  const proposals = [0, 1, 1] as const
  const toleratedFaults = 1
  return conversationInOrder(proposals, toleratedFaults)
}

testScripts(new URL('testdata/', import.meta.url), (_recordedText, fileName) => transcriptFor(fileName))
