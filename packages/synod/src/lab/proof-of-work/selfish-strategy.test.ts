import { expect, test } from 'vitest'
import { revealsWithheld, blocksToPublish, type SelfishState } from './selfish-strategy.ts'

// Goal: the simulated miner follows algorithm 1 of Eyal and Sirer. Method: build two competing branches, and check
// which blocks the miner publishes.

/** Miner a has `own` blocks, of which the first `shown` are public. Miner b has `others` blocks. */
function race({ own, others, shown = 0 }: { own: number; others: number; shown?: number }): SelfishState {
  const branch = (producer: string, length: number): [string, object][] =>
    Array.from({ length }, (_, i) => {
      const block = { id: `${producer}${i + 1}`, parent: i === 0 ? 'first' : `${producer}${i}`, producer }
      return [block.id, { block, height: i + 1 }]
    })

  const blocks = branch('a', own)
  const first = { block: { id: 'first', parent: '', producer: '' }, height: 0 }
  return {
    applied: blocks.map(([id]) => ({ id })),
    tree: { entries: Object.fromEntries([['first', first], ...blocks, ...branch('b', others)]) },
    shown: ['first', ...blocks.slice(0, shown).map(([id]) => id)],
  } as unknown as SelfishState
}

// a is the selfish miner. `latestBy` is the miner that has found the latest block.
test.each([
  { what: 'withholds its first block', state: race({ own: 1, others: 0 }), latestBy: 'a', published: [] },
  { what: 'withholds its second block', state: race({ own: 2, others: 0 }), latestBy: 'a', published: [] },
  {
    what: 'publishes its block when the others have found one too',
    state: race({ own: 1, others: 1 }),
    latestBy: 'b',
    published: ['a1'],
  },
  {
    what: 'publishes a block that breaks a tie',
    state: race({ own: 2, others: 1, shown: 1 }),
    latestBy: 'a',
    published: ['a2'],
  },
  {
    what: 'publishes both blocks when the others find their first',
    state: race({ own: 2, others: 1 }),
    latestBy: 'b',
    published: ['a1', 'a2'],
  },
  {
    what: 'publishes one of three blocks when the others find their first',
    state: race({ own: 3, others: 1 }),
    latestBy: 'b',
    published: ['a1'],
  },
  {
    what: 'publishes all blocks when its lead shrinks to one',
    state: race({ own: 3, others: 2, shown: 1 }),
    latestBy: 'b',
    published: ['a2', 'a3'],
  },
])('a selfish miner $what', ({ state, latestBy, published }) => {
  const isLatestOwn = latestBy === 'a'

  expect(blocksToPublish(state, 'a', isLatestOwn).map(({ id }) => id)).toEqual(published)
})

test('a message that would reveal a withheld block is detected', () => {
  const state = race({ own: 2, others: 0, shown: 1 })

  expect(revealsWithheld({ type: 'head', id: 'a1' }, state, 'a')).toBe(false)
  expect(revealsWithheld({ type: 'head', id: 'a2' }, state, 'a')).toBe(true)
})
