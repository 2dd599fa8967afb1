import { expect, test, vi } from 'vitest'
import { Chain, initialChain } from './chain.ts'
import { finalize } from './final-chain.ts'
import type { SignedBlock } from './signed-block.ts'
import { placeBlock, type SignedChainNode, type SignedChainState } from './signed-chain.ts'

// Goal: the work for one block depends neither on the length of the chain nor on the number of pending payments.
// Method: count the operations for one more block on a chain of 1,000 blocks, none of which is final.

type Node = SignedChainNode<SignedBlock, object>

const length = 1000

/** An empty block by the producer p. Its ID is its slot, and its parent is the block of the previous slot. */
function blockAt(slot: number, change: Partial<SignedBlock> = {}): SignedBlock {
  const signature = new Uint8Array()
  return { id: `${slot}`, parent: `${slot - 1}`, producer: 'p', slot, payments: [], signature, ...change }
}

/** A node whose chain has the blocks of slots 1 to 1,000. The account p starts with 1,000 coins. */
function nodeWithLongChain(): Node {
  const state: SignedChainState<SignedBlock, object> = {
    ...initialChain(blockAt(0), {}, { p: 1000 }),
    decided: [],
    open: [],
    equivocations: {},
  }
  const rules = { reward: 1, maturity: 0, orphansMax: 0, poolMax: 1000, derive: () => ({}) }
  const chain = new Chain<SignedBlock, object>(() => state, rules)
  const node = { state, chain, nodes: [], env: { persist: vi.fn<() => void>() } } as unknown as Node

  for (let slot = 1; slot <= length; slot++) placeBlock(node, blockAt(slot))
  chain.moveTo(`${length}`)
  return node
}

/** A generous limit for constant work. A search would read about 1,000 entries of the tree. */
const fewReads = 20

/** Counts how often the action reads an entry of the tree. */
function readsDuring({ state }: Node, action: () => void): number {
  let reads = 0
  state.tree.entries = new Proxy(state.tree.entries, {
    get: (entries, id: string) => {
      reads++
      return entries[id]
    },
  })
  action()
  return reads
}

test('an equivocation is found without a search', () => {
  const node = nodeWithLongChain()

  // p equivocates: it makes a second block for slot 500.
  const reads = readsDuring(node, () => placeBlock(node, blockAt(500, { id: 'second' })))

  expect(node.state.equivocations['p']?.blocks.map(({ id }) => id)).toEqual(['500', 'second'])
  expect(reads).toBeLessThan(fewReads)
})

test('rejecting a block does not visit older blocks', () => {
  const node = nodeWithLongChain()
  // The payer has no money, so the ledger rejects the block.
  const order = { chain: '0', from: 'nobody', to: 'p', amount: 1, sequence: 1, expiry: 2 * length }
  placeBlock(node, blockAt(length + 1, { payments: [{ ...order, signature: new Uint8Array() }] }))

  const reads = readsDuring(node, () => node.chain.moveTo(`${length + 1}`))

  expect(node.state.tree.invalid).toEqual({ [length + 1]: true })
  expect(reads).toBeLessThan(fewReads)
})

test('blocks that were decided before a restart do not stay open', () => {
  const node = nodeWithLongChain()
  // `open` lists the blocks that are not known to be final, and `decided` those that were reported as final. Imitate a
  // restart, after which all 1,000 blocks are open again, although the first 999 were decided before it.
  for (let height = 1; height < length; height++) node.state.decided.push(`${height}`)

  finalize(node, `${length - 1}`)

  expect(node.state.open).toEqual([`${length}`])

  // With only one block left open, finalizing is cheap again.
  const readsOfNextCall = readsDuring(node, () => finalize(node, `${length - 1}`))
  expect(readsOfNextCall).toBeLessThan(fewReads)
})

test('pending payments are not checked again after a block that has no payment by their payer', () => {
  const node = nodeWithLongChain()
  // The pool holds the payments that wait for a block, and the ledger has the accounts after the newest block.
  const { pool, ledger } = node.chain
  const order = { chain: '0', from: 'p', to: 'shop', amount: 1, expiry: 2 * length, signature: new Uint8Array() }
  for (let sequence = 1; sequence <= 100; sequence++) pool.take({ ...order, sequence })
  // The pool checks a payment by calling `transfer`.
  const transfer = vi.spyOn(ledger, 'transfer')

  placeBlock(node, blockAt(length + 1))
  node.chain.moveTo(`${length + 1}`)

  expect(transfer).not.toHaveBeenCalled()
  expect(pool.account('p')).toEqual({ balance: ledger.account('p').balance - 100, sequence: 100 })
})

// Skipping that check must not keep an expired payment in the pool.
test('a pending payment is dropped with the block at its expiry', () => {
  const node = nodeWithLongChain()
  // `expiry` is the last height that may include the payment. The next block has that height, and is empty.
  const order = { chain: '0', from: 'p', to: 'shop', amount: 1, sequence: 1, expiry: length + 1 }
  node.chain.pool.take({ ...order, signature: new Uint8Array() })

  placeBlock(node, blockAt(length + 1))
  const moved = node.chain.moveTo(`${length + 1}`)

  // `refused` lists the payments that the pool has dropped.
  expect(moved?.refused).toMatchObject([order])
})
