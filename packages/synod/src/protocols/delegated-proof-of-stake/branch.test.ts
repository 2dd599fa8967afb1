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

const genesis = { time: 0, balances: {}, stakes: { x: 3, y: 2, z: 2 }, schedule: ['a', 'b', 'c', 'd'] }
const options = { ...defaultDelegatedProofOfStakeOptions, genesis, producers: 4 }
const first = genesisOf(options)
const root: TreeEntry<Block, Branch> = { ...firstBranch(options), block: first, height: 0, arrival: 0 }

/** Appends a block, by default in the next slot and from its rightful producer. Returns undefined if it is invalid. */
function extend(parent: typeof root, content: Partial<Block> = {}): typeof root | undefined {
  const slot = content.slot ?? parent.block.slot + 1
  const producer = producerOf(slot, parent) ?? ''
  const confirmsFrom = (parent.last[producer]?.height ?? 0) + 1
  const block = { ...first, id: `${slot}`, parent: parent.block.id, slot, producer, confirmsFrom, ...content }
  const branch = branchAfter(parent, block, options)
  return branch && { ...branch, block, height: parent.height + 1, arrival: parent.arrival + 1 }
}

/** A stakeholder's vote for producers. */
function choice(holder: string, producers: string, sequence = 1): Choice {
  return { holder, producers: producers.split(' '), sequence, signature: new Uint8Array() }
}

test('pitfall N22: a missed turn is skipped without shifting later turns', () => {
  const firstBlock = present(extend(root), "it is b's turn")

  expect(firstBlock.block.producer).toBe('b')
  expect(extend(firstBlock, { slot: 3 })?.block.producer).toBe('d')
  expect(extend(firstBlock, { slot: 3, producer: 'c' })).toBe(undefined)
  expect(extend(firstBlock, { slot: 1, producer: 'b' })).toBe(undefined)
})

test('pitfall N22: a new schedule starts once the block that proposes it is irreversible', () => {
  const choices = [choice('x', 'b c d e'), choice('y', 'a b c e')]
  let entry = present(extend(root, { choices }), 'it contains two choices')
  expect(entry.next).toEqual({ height: 1, schedule: ['b', 'c', 'd', 'e'] })

  const schedules: string[] = []
  for (let height = 2; height <= 6; height++) {
    entry = present(extend(entry), 'it is valid')
    schedules.push(`${entry.irreversible} ${entry.schedule.join('')}`)
  }

  expect(schedules).toEqual(['0 abcd', '0 abcd', '0 abcd', '1 bcde', '1 bcde'])
})

test('the old producers make nothing irreversible after the block that replaces them', () => {
  const choices = [choice('x', 'e f g h'), choice('y', 'e f g h')]
  // b has reached height 3 on another branch, so the first block that passes both stages lies above the election.
  let entry = present(extend(root, { choices, confirmsFrom: 4 }), 'it contains two choices')
  entry = present(extend(entry, { confirmsFrom: 4 }), 'it is valid')

  while (entry.next !== undefined) entry = present(extend(entry), 'it is valid')

  expect(entry).toMatchObject({ term: 1, proposed: 1, irreversible: 1 })
  expect(entry.confirmations.flat()).toEqual([])
})

test('votes that arrive while a schedule waits are counted when it begins', () => {
  let entry = present(extend(root, { choices: [choice('x', 'a b c e'), choice('y', 'a b c e')] }), 'it is valid')
  entry = present(extend(entry, { choices: [choice('x', 'a b c f', 2), choice('y', 'a b c f', 2)] }), 'it is valid')

  while (entry.term === 0) entry = present(extend(entry), 'it is valid')

  expect(entry.schedule).toEqual(['a', 'b', 'c', 'e'])
  expect(entry.next).toEqual({ height: entry.height, schedule: ['a', 'b', 'c', 'f'] })
})

test('a vote counts only once, and only from a stakeholder', () => {
  expect(extend(root, { choices: [choice('x', 'a'), choice('x', 'b')] })).toBe(undefined)
  expect(extend(root, { choices: [choice('x', 'a'), choice('x', 'b', 2)] })?.choices['x']?.producers).toEqual(['b'])
  expect(extend(root, { choices: [choice('a', 'a')] })).toBe(undefined)
  expect(extend(root, { choices: [choice('x', 'a b c d e')] })).toBe(undefined)
})

test('pitfall N4: an equivocating producer is barred once, and cannot be elected again', () => {
  const caught = (producer: string): Equivocation => ({ producer, slot: 1, blocks: [first, first] })

  expect(extend(root, { equivocations: [caught('a'), caught('a')] })).toBe(undefined)

  const withProof = present(extend(root, { equivocations: [caught('a')] }), 'it contains a proof')
  expect(withProof.next?.schedule).toEqual(['b', 'c', 'd'])
  expect(extend(withProof, { equivocations: [caught('a')] })).toBe(undefined)

  const choices = ['x', 'y', 'z'].map((holder) => choice(holder, 'a b c'))
  expect(extend(root, { equivocations: [caught('a')], choices })?.next?.schedule).toEqual(['b', 'c'])

  // With no producers, the chain would halt.
  expect(extend(root, { equivocations: ['a', 'b', 'c', 'd'].map(caught) })?.next).toBe(undefined)
})
