import { expect, test } from 'vitest'
import type { Equivocation, TreeEntry } from '../../chain/index.ts'
import { present } from '../../core/index.ts'
import type { Block } from './block.ts'
import type { Branch } from './branch-state.ts'
import { branchAfter, firstBranch, producerOf } from './branch.ts'
import type { Choice } from './choice.ts'
import { defaultDelegatedProofOfStakeOptions } from './options.ts'
import { genesisOf } from './state.ts'

// Goal: turns, elections and schedule changes are determined by a branch's blocks. Method: a chain of unsigned blocks
// in which every producer takes its turn.
//
// The producers in a branch's `schedule` take turns, one per slot. The stakeholders x, y and z elect them with votes,
// called `choices`. An elected schedule waits in `next` until the block that elected it is irreversible.
//
// A block becomes irreversible in two stages. It is `proposed` once over two thirds of the producers have confirmed it,
// and `irreversible` once as many have shown that they know this. Both fields are heights. With four producers, block
// 1 is normally proposed at block 3, and irreversible at block 5.

const genesis = { time: 0, balances: {}, stakes: { x: 3, y: 2, z: 2 }, schedule: ['a', 'b', 'c', 'd'] }
// Here the winners of a vote are elected at once. readiness.test.ts covers how they first show that they run.
const options = { ...defaultDelegatedProofOfStakeOptions, genesis, producers: 4, readyProducersFrom: Infinity }
const first = genesisOf(options)

/** A block, with the state of the branch that it ends. */
type Entry = TreeEntry<Block, Branch>
const root: Entry = { ...firstBranch(options), block: first, height: 0, arrival: 0 }

/** Appends a block, by default in the next slot and from its rightful producer. Returns undefined if it is invalid. */
function extend(parent: Entry, content: Partial<Block> = {}): Entry | undefined {
  const slot = content.slot ?? parent.block.slot + 1
  const producer = producerOf(slot, parent) ?? ''
  // A block confirms the heights from `confirmsFrom` up to its own. The default continues from its producer's
  // previous block, which `last` holds.
  const confirmsFrom = (parent.last[producer]?.height ?? 0) + 1
  const block = { ...first, id: `${slot}`, parent: parent.block.id, slot, producer, confirmsFrom, ...content }
  const branch = branchAfter(parent, block, options)
  return branch && { ...branch, block, height: parent.height + 1, arrival: parent.arrival + 1 }
}

/** Like `extend`, for a block that must be valid. */
function extendValid(parent: Entry, content: Partial<Block> = {}): Entry {
  return present(extend(parent, content), 'the block is valid')
}

/** A stakeholder's vote for producers. Each holder numbers its votes from 1, with `sequence`. */
function choice(holder: string, producers: string, sequence = 1): Choice {
  return { holder, producers: producers.split(' '), sequence, signature: new Uint8Array() }
}

test('pitfall N22: a missed turn is skipped without shifting later turns', () => {
  const firstBlock = extendValid(root)

  expect(firstBlock.block.producer).toBe('b')
  // c misses slot 2. Slot 3 still belongs to d, so c cannot take it. Nor can b use slot 1 again.
  expect(extend(firstBlock, { slot: 3 })?.block.producer).toBe('d')
  expect(extend(firstBlock, { slot: 3, producer: 'c' })).toBe(undefined)
  expect(extend(firstBlock, { slot: 1, producer: 'b' })).toBe(undefined)
})

test('pitfall N22: a new schedule starts once the block that proposes it is irreversible', () => {
  // There are four seats. x has a stake of 3 and y of 2, so b, c and e get 5, d gets 3, and a gets 2. e takes a's seat.
  const choices = [choice('x', 'b c d e'), choice('y', 'a b c e')]
  let entry = extendValid(root, { choices })
  expect(entry.next).toEqual({ height: 1, schedule: ['b', 'c', 'd', 'e'] })

  const states: { irreversible: number; schedule: string }[] = []
  for (let height = 2; height <= 6; height++) {
    entry = extendValid(entry)
    states.push({ irreversible: entry.irreversible, schedule: entry.schedule.join('') })
  }

  const waiting = { irreversible: 0, schedule: 'abcd' }
  const begun = { irreversible: 1, schedule: 'bcde' }
  expect(states).toEqual([waiting, waiting, waiting, begun, begun])
})

test('the old producers make nothing irreversible after the block that replaces them', () => {
  const choices = [choice('x', 'e f g h'), choice('y', 'e f g h')]
  // The election is at height 1. The first two producers have already confirmed the heights up to 3 on another branch,
  // so their blocks here confirm nothing. As a result, the first block that passes both stages lies above the election.
  let entry = extendValid(root, { choices, confirmsFrom: 4 })
  entry = extendValid(entry, { confirmsFrom: 4 })

  while (entry.next !== undefined) entry = extendValid(entry)

  // The new producers start from the election all the same. `term` is the height at which they were elected.
  expect(entry).toMatchObject({ term: 1, proposed: 1, irreversible: 1 })
  // `confirmations` lists who has confirmed each block after the proposed one. The old producers' no longer count.
  expect(entry.confirmations.flat()).toEqual([])
})

test('votes that arrive while a schedule waits are counted when it begins', () => {
  let entry = extendValid(root, { choices: [choice('x', 'a b c e'), choice('y', 'a b c e')] })
  entry = extendValid(entry, { choices: [choice('x', 'a b c f', 2), choice('y', 'a b c f', 2)] })

  // `term` is 0 until a new schedule begins.
  while (entry.term === 0) entry = extendValid(entry)

  expect(entry.schedule).toEqual(['a', 'b', 'c', 'e'])
  expect(entry.next).toEqual({ height: entry.height, schedule: ['a', 'b', 'c', 'f'] })
})

test('a vote counts only once, and only from a stakeholder', () => {
  // A second vote needs the next sequence number.
  expect(extend(root, { choices: [choice('x', 'a'), choice('x', 'b')] })).toBe(undefined)
  expect(extend(root, { choices: [choice('x', 'a'), choice('x', 'b', 2)] })?.choices['x']?.producers).toEqual(['b'])

  // a has no stake, and there are only four seats.
  expect(extend(root, { choices: [choice('a', 'a')] })).toBe(undefined)
  expect(extend(root, { choices: [choice('x', 'a b c d e')] })).toBe(undefined)
})

/** A proof that the producer has signed two blocks for one slot. `branchAfter` does not verify it. */
const caught = (producer: string): Equivocation => ({ producer, slot: 1, blocks: [first, first] })

test('pitfall N4: an equivocating producer is barred, and a second proof against it is invalid', () => {
  const withProof = extendValid(root, { equivocations: [caught('a')] })

  expect(withProof.next?.schedule).toEqual(['b', 'c', 'd'])
  expect(extend(withProof, { equivocations: [caught('a')] })).toBe(undefined)
  expect(extend(root, { equivocations: [caught('a'), caught('a')] })).toBe(undefined)
})

test('pitfall N4: a barred producer cannot be elected again', () => {
  const choices = ['x', 'y', 'z'].map((holder) => choice(holder, 'a b c'))

  expect(extend(root, { equivocations: [caught('a')], choices })?.next?.schedule).toEqual(['b', 'c'])
})

test('the schedule stays if every producer is barred, because the chain would otherwise halt', () => {
  expect(extend(root, { equivocations: ['a', 'b', 'c', 'd'].map(caught) })?.next).toBe(undefined)
})
