import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { Chain, initialChain, type ChainBlock, type ChainState } from './chain.ts'
import { moneyIn } from './ledger.ts'
import type { Payment } from './payment.ts'

// A `Chain` has three parts: a tree of all known blocks, a ledger with the balances at the head of the current branch,
// and a pool of payments that wait for a block. `moveTo(id)` makes another block the head.
//
// Goal: in whatever order blocks arrive and heads are chosen, the ledger depends only on the current branch, and the
// pool is consistent with the ledger. Method: scripted forks, and random trees with conflicting payments. A "pitfall"
// is a known mistake, listed in verify/pitfalls.md.

type Block = ChainBlock

const rules = {
  reward: 5,
  maturity: 1,
  orphansMax: 4,
  poolMax: 100,
  // The tree treats a block as invalid if this returns undefined.
  derive: (block: Block) => (block.producer === 'byzantine' ? undefined : {}),
}
const genesis: Block = { id: 'g', parent: '', producer: undefined, payments: [] }
const initialBalances = { alice: 10, bob: 10 }

function chainOf(state: ChainState<Block, object>): Chain<Block, object> {
  return new Chain(() => state, rules)
}

function newChain(): { state: ChainState<Block, object>; chain: Chain<Block, object> } {
  const state = initialChain(genesis, {}, initialBalances)
  return { state, chain: chainOf(state) }
}

/** `sequence` numbers the sender's payments, and `expiry` is the last height at which a block may include this one. */
function pays(from: string, to: string, amount: number, { sequence = 1, expiry = 100 } = {}): Payment {
  return { chain: 'g', from, to, amount, sequence, expiry, signature: new Uint8Array() }
}

/** In the scripted tests, an ID is usually the block's height, with an `a` on the rival branch. Genesis is `g`. */
function block(id: string, parent: string, payments: readonly Payment[] = [], producer = 'miner'): Block {
  return { id, parent, producer, payments }
}

describe('a reorganization', () => {
  test('pitfall M11: undoes the tip first, and returns payments to the pool', () => {
    const { state, chain } = newChain()
    const toCarol = pays('alice', 'carol', 4)
    const onward = pays('carol', 'dave', 3)
    const other = pays('bob', 'dave', 1)
    chain.pool.take(other)
    for (const newBlock of [block('1', 'g', [toCarol]), block('2', '1', [onward]), block('1a', 'g'), block('2a', '1a')])
      chain.tree.add(newBlock)

    // `kept` is the height of the last block that the old and the new branch share.
    expect(chain.moveTo('2')).toMatchObject({ kept: 0, undone: [], redone: [{ id: '1' }, { id: '2' }] })

    expect(chain.moveTo('2a')).toMatchObject({
      kept: 0,
      undone: [{ id: '2' }, { id: '1' }],
      redone: [{ id: '1a' }, { id: '2a' }],
      refused: [],
    })

    // The undone payments keep their order, because the second spends money from the first.
    expect(state.pool.payments).toEqual([toCarol, onward, other])
    expect(chain.ledger.account('carol')).toEqual({ balance: 0, sequence: 0 })
  })

  test('pitfall M14: keeps only one of two payments that spend the same money', () => {
    const { state, chain } = newChain()
    const toBob = pays('alice', 'bob', 10)
    const toCarol = pays('alice', 'carol', 10)
    for (const newBlock of [block('1', 'g', [toBob]), block('1a', 'g', [toCarol])]) chain.tree.add(newBlock)
    chain.moveTo('1')

    // Both are alice's payment number 1, and the ledger already has the one to bob.
    expect(chain.pool.take(toCarol)).toBe('wrong-sequence')

    expect(chain.moveTo('1a')?.refused).toEqual([toBob])
    expect(state.pool.payments).toEqual([])
    expect(chain.ledger.account('bob').balance).toBe(10)
  })

  test('pitfall M10: changes nothing if the new branch contains an invalid block', () => {
    const { state, chain } = newChain()
    const pending = pays('bob', 'dave', 1)
    chain.pool.take(pending)
    const overdraft = pays('alice', 'bob', initialBalances.alice + 1)
    const branch = [block('1a', 'g'), block('2a', '1a', [overdraft]), block('3a', '2a'), block('4a', '3a')]
    for (const newBlock of [block('1', 'g', [pays('alice', 'bob', 3)]), block('2', '1'), ...branch])
      chain.tree.add(newBlock)
    chain.moveTo('2')
    const before = structuredClone({ ...state, tree: undefined })

    expect(chain.moveTo('4a')).toBe(undefined)
    expect({ ...state, tree: undefined }).toEqual(before)

    // M18: the block's descendants are invalid too, including those that arrive later.
    chain.tree.add(block('5a', '4a'))
    expect(Object.keys(state.tree.invalid).toSorted()).toEqual(['2a', '3a', '4a', '5a'])
    expect(Object.keys(state.tree.entries).toSorted()).toEqual(['1', '1a', '2', 'g'])
  })

  test('pitfall M12: drops expired payments from the pool', () => {
    const { state, chain } = newChain()
    const late = pays('alice', 'bob', 1, { expiry: 1 })
    for (const newBlock of [block('1', 'g', [late]), block('1a', 'g'), block('2a', '1a')]) chain.tree.add(newBlock)
    chain.moveTo('1')

    expect(chain.moveTo('2a')?.refused).toEqual([late])
    expect(state.pool.payments).toEqual([])
  })
})

describe('the tree', () => {
  test('pitfall M18: keeps a bounded number of orphans, and connects them when their parent arrives', () => {
    const { state, chain } = newChain()

    // An orphan is a block whose parent is unknown. Only four are kept, so the first to arrive is dropped.
    // `add` returns the blocks that it has connected to the tree.
    for (const id of ['6', '5', '4', '3', '2']) expect(chain.tree.add(block(id, String(Number(id) - 1)))).toEqual([])
    expect(state.tree.orphans.map(({ id }) => id)).toEqual(['5', '4', '3', '2'])

    const placed = chain.tree.add(block('1', 'g'))
    expect(placed.map((entry) => [entry.block.id, entry.height])).toEqual(
      ['1', '2', '3', '4', '5'].map((id) => [id, Number(id)]),
    )
    expect(state.tree.orphans).toEqual([])

    expect(chain.tree.add(block('1', 'g'))).toEqual([])
  })

  test('remembers an invalid block, and rejects its descendants', () => {
    const { chain } = newChain()

    expect(chain.tree.add(block('1', 'g', [], 'byzantine'))).toEqual([])
    expect(chain.tree.add(block('2', '1'))).toEqual([])
    // Neither was connected, but both count as known, so that they are not requested again.
    expect([chain.tree.has('1'), chain.tree.has('2')]).toEqual([true, true])
  })

  test('prunes blocks that do not descend from a final block', () => {
    const { state, chain } = newChain()
    // Blocks 2 and 3 are both children of block 1.
    for (const newBlock of [block('1', 'g'), block('1a', 'g'), block('2a', '1a'), block('2', '1'), block('3', '1')])
      chain.tree.add(newBlock)

    chain.tree.prune('1')

    expect(Object.keys(state.tree.entries).toSorted()).toEqual(['1', '2', '3'])
  })
})

const names = ['alice', 'bob', 'carol', 'miner']
const name = fc.constantFrom(...names)
const payment = fc
  .record({
    from: name,
    to: name,
    amount: fc.integer({ min: 1, max: 12 }),
    sequence: fc.integer({ min: 1, max: 3 }),
    expiry: fc.integer({ min: 1, max: 8 }),
  })
  .map(({ from, to, amount, sequence, expiry }) => pays(from, to, amount, { sequence, expiry }))
/** A random step adds a block, filled from the pool or with any payments, and then moves the head to any block. */
const step = fc.record({
  parent: fc.nat(),
  head: fc.nat(),
  fromPool: fc.boolean(),
  payments: fc.array(payment, { maxLength: 3 }),
})

/** Checks that the state equals that of a node which has only ever seen the current chain. */
function expectSameAsReplay(state: ChainState<Block, object>, chain: Chain<Block, object>): void {
  const fresh = newChain()
  for (const { id } of state.applied) {
    const known = chain.tree.get(id)?.block
    if (known !== undefined) fresh.chain.tree.add(known)
  }
  fresh.chain.moveTo(chain.head)

  expect(state.ledger).toEqual(fresh.state.ledger)
  expect(state.applied).toEqual(fresh.state.applied)
}

test('random trees: undoing restores the state exactly, money is conserved, a block from the pool is valid', () => {
  let reorganizations = 0
  let included = 0

  fc.assert(
    fc.property(fc.array(step, { maxLength: 25 }), (steps) => {
      const { state, chain } = newChain()
      const ids = ['g']
      for (const [i, { parent, head, fromPool, payments }] of steps.entries()) {
        for (const pending of payments) chain.pool.take(pending)
        const made = fromPool
          ? block(`${i}`, chain.head, [...state.pool.payments])
          : block(`${i}`, ids[parent % ids.length] ?? 'g', payments)
        chain.tree.add(made)
        ids.push(made.id)
        if (fromPool) {
          expect(chain.moveTo(made.id), 'a block from the pool is valid').toBeDefined()
          included += made.payments.length
        }

        const target = ids[head % ids.length] ?? 'g'
        const moved = chain.tree.get(target) !== undefined ? chain.moveTo(target) : undefined
        if ((moved?.undone.length ?? 0) > 0) reorganizations++

        const initialMoney = initialBalances.alice + initialBalances.bob
        expect(moneyIn(state.ledger)).toBe(initialMoney + rules.reward * state.ledger.height)
        expectSameAsReplay(state, chain)
      }
    }),
    { numRuns: 150 },
  )

  expect(reorganizations).toBeGreaterThan(100)
  expect(included).toBeGreaterThan(100)
})
