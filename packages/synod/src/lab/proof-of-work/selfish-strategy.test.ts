import { expect, test } from 'vitest'
import { revealsWithheld, blocksToPublish, type SelfishState } from './selfish-strategy.ts'

// Goal: the simulated miner follows algorithm 1 of Eyal and Sirer. Method: build two competing branches, and check
// which blocks the miner publishes.

/** Miner a has `own` blocks, of which the first `shown` are public. Miner b has `others` blocks. */
function race(own: number, others: number, shown = 0): SelfishState {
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

// Each case has a title, the state, whether the attacker has found the latest block, and the blocks that it publishes.
test.each([
  ['withholds its first block', race(1, 0), true, []],
  ['withholds its second block', race(2, 0), true, []],
  ['publishes its block when the others have found one too', race(1, 1), false, ['a1']],
  ['publishes a block that breaks a tie', race(2, 1, 1), true, ['a2']],
  ['publishes both blocks when the others find their first', race(2, 1), false, ['a1', 'a2']],
  ['publishes one of three blocks when the others find their first', race(3, 1), false, ['a1']],
  ['publishes all blocks when its lead shrinks to one', race(3, 2, 1), false, ['a2', 'a3']],
])('a selfish miner %s', (_, state, isOwn, published) => {
  expect(blocksToPublish(state, 'a', isOwn).map(({ id }) => id)).toEqual(published)
})

test('a message that would reveal a withheld block is detected', () => {
  const state = race(2, 0, 1)

  expect(revealsWithheld({ type: 'head', id: 'a1' }, state, 'a')).toBe(false)
  expect(revealsWithheld({ type: 'head', id: 'a2' }, state, 'a')).toBe(true)
})
