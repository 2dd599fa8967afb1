import { describe, expect, test } from 'vitest'
import { block, initialBalances, newChain, pays } from '../../test/fixtures/chains/small-chain.ts'

// Goal: when `moveTo(id)` makes another block the head, the ledger and the pool of pending payments follow. Method:
// scripted forks. A "pitfall" is a known mistake, listed in verify/pitfalls.md.
//
// `block(id, parent, payments?)` makes a block. Its ID is its height, with an `a` on the rival branch, and genesis is
// `g`. `pays(from, to, amount)` is the payer's first payment. alice and bob start with 10 coins each.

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
    // Only the tree may change, because it marks the invalid blocks.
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
    // Only a block at height 1 may include this payment, and the new branch is already higher.
    const late = pays('alice', 'bob', 1, { expiry: 1 })
    for (const newBlock of [block('1', 'g', [late]), block('1a', 'g'), block('2a', '1a')]) chain.tree.add(newBlock)
    chain.moveTo('1')

    expect(chain.moveTo('2a')?.refused).toEqual([late])
    expect(state.pool.payments).toEqual([])
  })
})
