import { expect, test } from 'vitest'
import { commandWith, entryAt } from '../../../test/fixtures/replicate/standalone-machine.ts'
import { Malformed } from '../../core/index.ts'
import { readEntry } from './codec.ts'
import { rulesAt } from './levels.ts'
import type { Operation } from './operations.ts'
import { readUntrustedEntry } from './untrusted-entry.ts'

// The cluster _level_ rises once all members run a newer release. At level 2, log operations get a new encoding, called
// _plain_. These tests prove that both encodings are read alike, and that under PBFT this release skips the same
// entries as earlier builds. `entryAt(level, operation)` encodes an entry as that level does.

/** The text of a _rich_ value, which is one that JSON cannot carry. This one is the bigint 1. */
const richText = '~["n","1"]'

/**
 * One operation of each kind whose encoding differs between levels 1 and 2. What they do is of no concern here. Their
 * fields are set, including a command's flags `isStrict` and `isAmongDialects`, to show that none is lost.
 */
const operations: Operation[] = [
  commandWith({ text: '1', isStrict: true }),
  commandWith({ text: richText, isStrict: true, isAmongDialects: true, time: 5 }),
  { type: 'inputs', time: 5, seed: 'e1' },
  { type: 'clock', id: 3, time: 5 },
  { type: 'compare', resetsSum: true, isUrgent: false },
  { type: 'votes', voters: 3, rejected: [7], applied: [] },
  { type: 'raise', level: 2 },
]

test.each(operations)('$type is read back alike from the encodings of levels 1 and 2', (operation) => {
  expect(readEntry(entryAt(1, operation))).toEqual([operation])
  expect(readEntry(entryAt(2, operation))).toEqual([operation])
})

// Under PBFT, an entry may come from a faulty member. If `readUntrustedEntry` throws `Malformed`, the entry is skipped.
// All members must skip the same entries, so it refuses whatever an earlier build in the cluster could not read.
//
// Its second argument describes the cluster: the `rules` of its level, the `version` of the user's machine, and whether
// all members can read strict commands and rich values (`allKnowStrict`). Here, only the level can cause a refusal.
test.each(operations)(
  'under PBFT, the plain encoding of $type is skipped before level 2, as earlier builds do',
  (operation) => {
    const readAt = (level: number): Operation[] =>
      readUntrustedEntry(entryAt(2, operation), { rules: rulesAt(level), version: 1, allKnowStrict: true })

    expect(() => readAt(1)).toThrow(Malformed)
    expect(readAt(2)).toEqual([operation])
  },
)

test('a space before a rich value stays invalid, as it is for earlier builds', () => {
  // At level 1, a command's flag is encoded as a space before its JSON text. No correct member puts that space before a
  // rich value, but a faulty one could. If this release accepted that, it would apply an entry that earlier builds skip.
  const entry = entryAt(1, commandWith({ text: ` ${richText}` }))

  expect(() => readUntrustedEntry(entry, { rules: rulesAt(1), version: 0, allKnowStrict: true })).toThrow(Malformed)
})
