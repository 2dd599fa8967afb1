import fc from 'fast-check'
import { expect, test } from 'vitest'
import { block, initialBalances, newChain, pays, rules, type Block } from '../../test/fixtures/chains/small-chain.ts'
import { present } from '../core/index.ts'
import type { Chain, ChainState } from './chain.ts'
import { moneyIn } from './ledger.ts'

// Goal: in whatever order blocks arrive and heads are chosen, the ledger depends only on the current branch, and the
// pool of pending payments is consistent with the ledger. Method: random trees with conflicting payments. The genesis
// block is `g`, and `moveTo(id)` makes another block the head.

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
/**
 * A random step offers `payments` to the pool, and adds a block. With `fromPool`, the block extends the head with all
 * pending payments. Otherwise it extends the block that `parent` selects with `payments`, and may be invalid. The step
 * then moves the head to the block that `nextHead` selects.
 */
const step = fc.record({
  parent: fc.nat(),
  nextHead: fc.nat(),
  fromPool: fc.boolean(),
  payments: fc.array(payment, { maxLength: 3 }),
})

function expectOnlyRewardsCreateMoney({ ledger }: ChainState<Block, object>): void {
  const initialMoney = initialBalances.alice + initialBalances.bob
  expect(moneyIn(ledger)).toBe(initialMoney + rules.reward * ledger.height)
}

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
  let paymentsFromPool = 0

  fc.assert(
    fc.property(fc.array(step, { maxLength: 25 }), (steps) => {
      const { state, chain } = newChain()
      const ids = ['g']
      const selectId = (random: number): string => present(ids[random % ids.length], 'the index is in range')

      for (const [i, { parent, nextHead, fromPool, payments }] of steps.entries()) {
        for (const pending of payments) chain.pool.take(pending)
        const made = fromPool
          ? block(`${i}`, chain.head, [...state.pool.payments])
          : block(`${i}`, selectId(parent), payments)
        chain.tree.add(made)
        ids.push(made.id)
        if (fromPool) {
          expect(chain.moveTo(made.id), 'a block from the pool is valid').toBeDefined()
          paymentsFromPool += made.payments.length
        }

        // An invalid block is not in the tree, and cannot become the head.
        const target = selectId(nextHead)
        if (chain.tree.get(target) !== undefined) {
          const moved = chain.moveTo(target)
          if (moved !== undefined && moved.undone.length > 0) reorganizations++
        }

        expectOnlyRewardsCreateMoney(state)
        expectSameAsReplay(state, chain)
      }
    }),
    { numRuns: 150 },
  )

  // The runs must have reached the interesting cases often enough.
  expect(reorganizations).toBeGreaterThan(100)
  expect(paymentsFromPool).toBeGreaterThan(100)
})
