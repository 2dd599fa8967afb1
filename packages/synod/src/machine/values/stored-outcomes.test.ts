import { expect, test } from 'vitest'
import { crc32, encodeUtf8 } from '../../core/index.ts'
import { freeze } from './freeze.ts'
import { reply } from './reply.ts'
import { plainText } from './plain-value.ts'
import { checkResult, seal } from './state-checks.ts'
import { storedOutcomes } from './stored-outcomes.ts'
import { checkValue } from './values.ts'

// Goal: the errors that become replicated state keep their released texts. A rejected command's error is stored, and
// members of different releases must store the same. Method: compare checksums, which a search and replace cannot
// update together with the source. If a test fails, restore the text, and never change the number.

function errorOf(check: () => unknown): string {
  try {
    check()
    return 'accepted'
  } catch (error) {
    return String(error)
  }
}

const cycle: unknown[] = []
cycle.push(cycle)

/** Values that at least one of the checks refuses. */
const values = [undefined, -0, Number.NaN, 1n, Symbol('s'), /x/, [].values(), cycle]
/** Mistaken results of `apply`: nothing, a promise, and a reply with swapped arguments. */
const results = [undefined, (async () => [])(), reply(1, [])]

// The first two cases are fixed texts. The others collect the errors of the checks that can reject a command.
test.each([
  { what: 'effects under PBFT', releasedChecksum: 0x731af337, texts: [storedOutcomes.noEffects] },
  { what: 'the majority’s rejection', releasedChecksum: 0xbb0bc90a, texts: [storedOutcomes.rejectedByMajority] },
  {
    what: 'states',
    releasedChecksum: 0x38a07df7,
    texts: values.map((value) => errorOf(() => plainText([value], 'state'))),
  },
  {
    what: 'strict states',
    releasedChecksum: 0x82e9745a,
    texts: values.map((value) => errorOf(() => seal({ value }, undefined))),
  },
  {
    what: 'results and effects',
    releasedChecksum: 0x85cb0294,
    texts: values.map((value) => errorOf(() => checkValue([value], 'result'))),
  },
  {
    what: 'mistakes in `apply`',
    releasedChecksum: 0xf7cfb4d2,
    texts: results.map((result) => errorOf(() => checkResult(result, [], 'array'))),
  },
  { what: 'frozen maps', releasedChecksum: 0x4b525b52, texts: [errorOf(() => freeze(new Map()).clear())] },
])('the stored errors for $what are unchanged', ({ releasedChecksum, texts }) => {
  expect(crc32(encodeUtf8(texts.join('\n')))).toBe(releasedChecksum)
})
