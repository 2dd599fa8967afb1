import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { ModelSpace } from '../model-space.ts'
import { search } from '../search/search.ts'
import { publishedSpace, type Published } from './published.ts'
import { srikanthToueg } from './srikanth-toueg.ts'

// Goal: the model checker visits every state exactly once. Method: compare its counts of states, transitions and levels
// with those that other checkers published for the same models.

const file = join(import.meta.dirname, '../../../testdata/state-counts/counts.json')
// Each row has a model's `distinct` states, and perhaps the states `generated` with repeats, and the search's `depth`.
// `reproduced` is false for a row that no second program has confirmed.
const rows = (JSON.parse(readFileSync(file, 'utf8')) as Published[]).filter(({ reproduced }) => reproduced !== false)

/** These take over a second or gigabytes of memory, so only `npm run explore:counts` runs them. */
const large = new Set([
  'own-2pc-7',
  'own-single-copy-4c1s',
  'own-abd-2c3s',
  'own-abd-2c3s-ordered',
  'own-lamport-paxos-3a2v-b0-2',
  'own-paxos-3c3s',
  'tlc-multipaxos-smr-small',
])
/** This published count depends on the search order. See symmetry.sim.test.ts. */
const orderDependent = 'stateright-2pc-5-symmetry'

/** A row's `reproduced` is true if all of its figures were confirmed, or a text that names the confirmed ones. */
function isReproduced({ reproduced }: Published, figure: 'generated' | 'depth'): boolean {
  return reproduced === true || (typeof reproduced === 'string' && reproduced.includes(figure))
}

/**
 * A register on two servers that do not replicate it. The published count is of a search that stopped early, so this
 * row replaces it with the complete count.
 */
const singleCopies = {
  model: 'single-copy-register',
  parameters: { clients: 2, servers: 2 },
  distinct: 62,
  reproduced: true,
}

test('the table has 35 reproduced rows', () => {
  expect(rows.length).toBe(35)
})

describe('as published', () => {
  const quickRows = rows.filter(({ id }) => !large.has(id) && id !== orderDependent)

  test.each(quickRows)('$id: $distinct states', (row) => {
    const { space, options } = publishedSpace(row)

    const { states, generated, depth } = search(space, options)

    expect(states).toBe(row.distinct)
    if (row.depth !== undefined) expect(depth, 'depth').toBe(row.depth)
    if (row.generated !== undefined && isReproduced(row, 'generated'))
      expect(generated, 'generated').toBe(row.generated)
  })

  test('two single-copy registers have 62 states if the search does not stop early', () => {
    // The first row only fills in the remaining fields. An empty ID selects no special options.
    const { space } = publishedSpace({ ...rows[0], id: '', ...singleCopies })

    expect(search(space, { stop: 'never' }).states).toBe(62)
  })
})

// In Srikanth and Toueg's broadcast, a participant accepts a message once enough others have echoed it.
test('one Byzantine participant more than the thresholds tolerate can forge a broadcast', () => {
  // The thresholds tolerate one (`faults`), there are two (`liars`), and the sender sends nothing.
  const space = new ModelSpace(srikanthToueg({ participants: 4, faults: 1, liars: 2, isSent: false }))

  expect(JSON.stringify(search(space))).toContain('has accepted what the sender never sent')
})
