import { expect, test } from 'vitest'
import type { Equivocation, TreeEntry } from '../../chain/index.ts'
import { present } from '../../core/index.ts'
import type { Block } from './block.ts'
import { branchAfter, branchIn, firstBranch, type Branch } from './branch.ts'
import { defaultProofOfStakeOptions } from './options.ts'
import { genesisOf } from './state.ts'
import type { Vote } from './vote.ts'

// Goal: a branch's blocks determine its votes, stakes and checkpoints. Method: a short chain of unsigned blocks, with
// two slots per epoch. A block's ID is its slot number, so '2' is the checkpoint of epoch 1.

const stakes = { a: 3000, b: 3000, c: 3000 }
const genesis = { time: 0, balances: {}, stakes }
const options = { ...defaultProofOfStakeOptions, genesis, slotsPerEpoch: 2, leakQuotient: 10 }
const first = genesisOf(options)
const root: TreeEntry<Block, Branch> = { ...firstBranch(first.id, options), block: first, height: 0, arrival: 0 }
const start = { epoch: 0, root: first.id }

function vote(validator: string, target: string, epoch = 1, source = start): Vote {
  return { validator, source, target: { epoch, root: target }, head: target, signature: new Uint8Array() }
}

/** Appends a block in this slot. Returns undefined if the block is invalid. */
function extend(parent: TreeEntry<Block, Branch>, slot: number, content: Partial<Block> = {}): typeof root | undefined {
  const block = { ...first, parent: parent.block.id, id: `${slot}`, producer: 'a', slot, ...content }
  const branch = branchAfter(parent, block, options)
  return branch && { ...branch, block, height: parent.height + 1, arrival: parent.arrival + 1 }
}

const second = present(extend(root, 2), 'the first block of epoch 1')

test('a block may contain one vote per validator, for the checkpoints of its own branch', () => {
  const a = vote('a', '2')
  const b = vote('b', '2')

  expect(extend(second, 3, { votes: [a, b] })?.votes).toEqual([a, b])
  expect(extend(second, 3, { votes: [a, a] })).toBe(undefined)
  expect(extend(second, 3, { votes: [vote('a', 'another')] })).toBe(undefined)
  expect(extend(second, 3, { votes: [vote('a', '2', 1, { epoch: 0, root: 'another' })] })).toBe(undefined)
})

test('two thirds of the stake justify a checkpoint when its epoch ends', () => {
  const third = present(extend(second, 3, { votes: [vote('a', '2'), vote('b', '2')] }), 'it is valid')

  expect(third.justified).toEqual([start])
  expect(branchIn(2, third, '3', options).justified).toEqual([start, { epoch: 1, root: '2' }])
})

test('pitfall N4: a validator can be slashed only once', () => {
  const proof = [vote('b', '2'), vote('b', 'another')] as const

  expect(extend(second, 3, { proofs: [proof] })?.stakes).toEqual({ ...stakes, b: 0 })
  expect(extend(second, 3, { proofs: [proof, proof] })).toBe(undefined)
  expect(extend(second, 3, { proofs: [[vote('b', '2'), vote('c', 'another')]] })).toBe(undefined)

  // Two blocks for one slot are the other kind of evidence.
  const twice: Equivocation = { producer: 'b', slot: 1, blocks: [first, second.block] }
  expect(extend(second, 3, { equivocations: [twice] })?.stakes).toEqual({ ...stakes, b: 0 })
  expect(extend(second, 3, { proofs: [proof], equivocations: [twice] })).toBe(undefined)

  // A slashed validator can no longer produce blocks.
  const third = present(extend(second, 3, { proofs: [proof] }), 'it is valid')
  expect(extend(third, 4, { producer: 'b' })).toBe(undefined)
})

test('pitfall N15: only inactive validators lose stake, starting in the fifth epoch without finality', () => {
  expect(branchIn(5, second, '2', options).stakes).toEqual(stakes)

  // Only a votes in epoch 6.
  const twelfth = present(extend(second, 12), 'epoch 6')
  const next = present(extend(twelfth, 13, { votes: [vote('a', '12', 6)] }), 'it contains a vote')

  const { stakes: remaining } = branchIn(8, next, '13', options)
  expect(remaining['a']).toBeGreaterThan(remaining['b'] ?? 0)
  expect(remaining['b']).toBe(remaining['c'])
})

test('rounding does not increase the leak for small stakes', () => {
  const slow = { ...options, leakQuotient: 2 ** 24 }
  expect(branchIn(200, second, '2', slow).stakes).toEqual(stakes)
})

test('a branch that justifies without finalizing keeps a short list, and still accepts its oldest source', () => {
  // Links that skip two epochs justify their targets, and finalize nothing.
  const slow = { ...options, leakQuotient: 2 ** 24 }
  let tip = root
  for (let epoch = 3; epoch <= 30; epoch += 3) {
    const votes = ['a', 'b', 'c'].map((id) => vote(id, tip.block.id, epoch))
    const block = { ...first, id: `${epoch}`, producer: 'a', slot: 2 * epoch + 1, votes }
    const branch = present(branchAfter(tip, block, slow), 'the genesis block is a justified source')
    tip = { ...branch, block, height: epoch / 3, arrival: epoch / 3 }
  }

  expect(tip.finalized).toEqual(start)
  expect(tip.justified.map(({ epoch }) => epoch)).toEqual([12, 15, 18, 21, 24, 27])
})
