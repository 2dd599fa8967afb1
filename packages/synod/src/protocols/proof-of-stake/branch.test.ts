import { expect, test } from 'vitest'
import type { Equivocation, TreeEntry } from '../../chain/index.ts'
import { present } from '../../core/index.ts'
import type { Block } from './block.ts'
import { branchAfter, branchIn, firstBranch, type Branch } from './branch.ts'
import { defaultProofOfStakeOptions } from './options.ts'
import { genesisOf } from './state.ts'
import type { Vote } from './vote.ts'

// Goal: a branch's blocks determine its votes, stakes and checkpoints. Method: a short chain of unsigned blocks, with
// two slots per epoch. A block's ID is its slot number:
//
//     epoch          0              1           2          ...    6
//     block ID       genesis  '1'   '2'  '3'    '4'  '5'   ...    '12'  '13'
//     checkpoint     genesis        '2'         '4'        ...    '12'
//
// A checkpoint is the block at which an epoch begins, and its `root` is that block's ID. A vote links a justified
// checkpoint (its source) to a later one (its target). If two thirds of the stake vote for a link, its target becomes
// _justified_. If the link is also short, at most two epochs, its source can become _finalized_.
//
// `branchIn(epoch, branch, lastBlockId, options)` advances a branch to that epoch without further blocks. While nothing
// is finalized, validators that do not vote lose stake (the _leak_). A higher `leakQuotient` makes that slower.

const stakes = { a: 3000, b: 3000, c: 3000 }
const genesis = { time: 0, balances: {}, stakes }
const options = { ...defaultProofOfStakeOptions, genesis, slotsPerEpoch: 2, leakQuotient: 10 }
const genesisBlock = genesisOf(options)
const atGenesis: TreeEntry<Block, Branch> = {
  ...firstBranch(genesisBlock.id, options),
  block: genesisBlock,
  height: 0,
  arrival: 0,
}
const genesisCheckpoint = { epoch: 0, root: genesisBlock.id }

/** An unsigned vote for the checkpoint with the block ID `target`. By default, it links the genesis to epoch 1. */
function vote(validator: string, target: string, { epoch = 1, source = genesisCheckpoint } = {}): Vote {
  return { validator, source, target: { epoch, root: target }, head: target, signature: new Uint8Array() }
}

/** Appends a block in this slot. Returns undefined if the block is invalid. */
function extend(
  parent: TreeEntry<Block, Branch>,
  slot: number,
  content: Partial<Block> = {},
): TreeEntry<Block, Branch> | undefined {
  const block = { ...genesisBlock, parent: parent.block.id, id: `${slot}`, producer: 'a', slot, ...content }
  const branch = branchAfter(parent, block, options)
  return branch && { ...branch, block, height: parent.height + 1, arrival: parent.arrival + 1 }
}

const atSlot2 = present(extend(atGenesis, 2), 'the first block of epoch 1')

test('a block may contain one vote per validator, for the checkpoints of its own branch', () => {
  const a = vote('a', '2')
  const b = vote('b', '2')

  expect(extend(atSlot2, 3, { votes: [a, b] })?.votes).toEqual([a, b])
  expect(extend(atSlot2, 3, { votes: [a, a] })).toBe(undefined)
  expect(extend(atSlot2, 3, { votes: [vote('a', 'another')] })).toBe(undefined)

  const foreignSource = { epoch: 0, root: 'another' }
  expect(extend(atSlot2, 3, { votes: [vote('a', '2', { source: foreignSource })] })).toBe(undefined)
})

test('two thirds of the stake justify a checkpoint when its epoch ends', () => {
  const atSlot3 = present(extend(atSlot2, 3, { votes: [vote('a', '2'), vote('b', '2')] }), 'it is valid')

  expect(atSlot3.justified).toEqual([genesisCheckpoint])
  expect(branchIn(2, atSlot3, '3', options).justified).toEqual([genesisCheckpoint, { epoch: 1, root: '2' }])
})

test('pitfall N4: a validator can be slashed only once', () => {
  // Two votes of one validator for different targets in one epoch prove an offense, which costs it its whole stake.
  const proof = [vote('b', '2'), vote('b', 'another')] as const

  expect(extend(atSlot2, 3, { proofs: [proof] })?.stakes).toEqual({ ...stakes, b: 0 })
  expect(extend(atSlot2, 3, { proofs: [proof, proof] })).toBe(undefined)

  // Votes of two different validators prove nothing.
  expect(extend(atSlot2, 3, { proofs: [[vote('b', '2'), vote('c', 'another')]] })).toBe(undefined)

  // Two blocks for one slot are the other kind of evidence.
  const twice: Equivocation = { producer: 'b', slot: 1, blocks: [genesisBlock, atSlot2.block] }
  expect(extend(atSlot2, 3, { equivocations: [twice] })?.stakes).toEqual({ ...stakes, b: 0 })
  expect(extend(atSlot2, 3, { proofs: [proof], equivocations: [twice] })).toBe(undefined)

  // A slashed validator can no longer produce blocks.
  const atSlot3 = present(extend(atSlot2, 3, { proofs: [proof] }), 'it is valid')
  expect(extend(atSlot3, 4, { producer: 'b' })).toBe(undefined)
})

test('pitfall N15: only inactive validators lose stake, starting in the fifth epoch without finality', () => {
  // Reaching epoch 5 ends only the first four epochs after the finalized genesis block.
  expect(branchIn(5, atSlot2, '2', options).stakes).toEqual(stakes)

  // Only a votes in epoch 6.
  const atSlot12 = present(extend(atSlot2, 12), 'epoch 6')
  const atSlot13 = present(extend(atSlot12, 13, { votes: [vote('a', '12', { epoch: 6 })] }), 'it contains a vote')

  // Votes for epoch 6 may arrive until epoch 7 ends, so only then are b and c penalized for missing it.
  const { stakes: remaining } = branchIn(8, atSlot13, '13', options)
  expect(remaining['a']).toBeGreaterThan(remaining['b'] ?? 0)
  expect(remaining['b']).toBe(remaining['c'])
})

test('rounding does not increase the leak for small stakes', () => {
  // Even in epoch 200, the penalty is only about 3000 * 200 / 2 ** 24 = 0.04. It must not be rounded up to 1.
  const slow = { ...options, leakQuotient: 2 ** 24 }
  expect(branchIn(200, atSlot2, '2', slow).stakes).toEqual(stakes)
})

test('a branch that justifies without finalizing keeps a short list, and still accepts its oldest source', () => {
  // Every third epoch has one block, whose ID here is its epoch. The block is in the epoch's second slot, so the
  // epoch's checkpoint is the previous block. All votes link the genesis block to that checkpoint. These links justify
  // their targets, but are too long to finalize anything. So the genesis block drops out of the list `justified`, and
  // must be accepted as a source nevertheless.
  const slow = { ...options, leakQuotient: 2 ** 24 }
  let tip = atGenesis
  for (let epoch = 3; epoch <= 30; epoch += 3) {
    const votes = ['a', 'b', 'c'].map((id) => vote(id, tip.block.id, { epoch }))
    const block = { ...genesisBlock, id: `${epoch}`, producer: 'a', slot: 2 * epoch + 1, votes }
    const branch = present(branchAfter(tip, block, slow), 'the genesis block is a justified source')
    tip = { ...branch, block, height: epoch / 3, arrival: epoch / 3 }
  }

  expect(tip.finalized).toEqual(genesisCheckpoint)
  // The list keeps the last six. The votes of epoch 30 are not counted until that epoch ends.
  expect(tip.justified.map(({ epoch }) => epoch)).toEqual([12, 15, 18, 21, 24, 27])
})
