import { expect, test } from 'vitest'
import { initialLedger, Ledger, moneyIn, type LedgerBlock, type LedgerState } from './ledger.ts'
import type { PaymentOrder } from './payment.ts'

// Goal: the ledger rejects invalid payments, and undoes blocks exactly. Method: two accounts and a few blocks, on a
// chain named x. `apply` returns a string with the reason if it rejects a block. Otherwise it returns the data to undo
// the block: an object with fields such as `accounts` and `matured`.

/** A ledger in which each block earns its producer 5, which can be spent `maturity` blocks later. */
function ledgerOf(state: LedgerState, maturity = 2): Ledger {
  return new Ledger(() => state, { reward: 5, maturity })
}

/** A payment. `sequence` numbers the payments of one payer, from 1. */
function pays(from: string, to: string, amount: number, changes: Partial<PaymentOrder> = {}): PaymentOrder {
  return { chain: 'x', from, to, amount, sequence: 1, expiry: 100, ...changes }
}

function block(...payments: PaymentOrder[]): LedgerBlock {
  return { producer: 'miner', payments }
}

test('pitfall M13: a reward can be spent once it is mature, and only rewards create money', () => {
  const state = initialLedger('x', { alice: 10 })
  const ledger = ledgerOf(state)

  // The reward of block 1 matures two blocks later, at the end of block 3, after that block's payments. So blocks 1 to
  // 3 cannot spend it, and block 4 can. A rejected block leaves the height unchanged.
  for (let height = 1; height <= 3; height++) {
    expect(ledger.account('miner').balance).toBe(0)
    expect(ledger.apply(block(pays('miner', 'bob', 5)))).toBe('overspends')
    ledger.apply(block())
    expect(moneyIn(state)).toBe(10 + 5 * height)
  }

  expect(ledger.account('miner').balance).toBe(5)
  expect(ledger.apply(block(pays('miner', 'bob', 5)))).toHaveProperty('matured')
  expect(moneyIn(state)).toBe(10 + 5 * 4)
})

test('pitfall M14: a sequence number can be used only once', () => {
  const state = initialLedger('x', { alice: 10 })
  const ledger = ledgerOf(state)
  const before = structuredClone(state)

  // Every payment here is alice's number 1. It cannot be used twice in one block.
  expect(ledger.apply(block(pays('alice', 'bob', 1), pays('alice', 'carol', 1)))).toBe('wrong-sequence')
  expect(state).toEqual(before)

  // Nor can it be used in two blocks.
  ledger.apply(block(pays('alice', 'bob', 1)))
  expect(ledger.apply(block(pays('alice', 'bob', 1)))).toBe('wrong-sequence')
})

test('pitfall M15: undoing a block removes the accounts that it created', () => {
  const state = initialLedger('x', { alice: 10 })
  const before = structuredClone(state)
  const immediateRewards = 0

  const undo = ledgerOf(state, immediateRewards).apply(
    block(pays('alice', 'bob', 4), pays('bob', 'bob', 4), pays('bob', 'carol', 3, { sequence: 2 })),
  )

  expect(state.accounts).toEqual({
    alice: { balance: 6, sequence: 1 },
    bob: { balance: 1, sequence: 2 },
    carol: { balance: 3, sequence: 0 },
    miner: { balance: 5, sequence: 0 },
  })

  if (typeof undo === 'string') throw new Error(undo)
  ledgerOf(state, immediateRewards).undo(undo)
  expect(state).toEqual(before)
  expect(Object.keys(state.accounts)).toEqual(['alice'])
})

test('pitfall M16: a payment is valid on one chain only, and expires', () => {
  const state = initialLedger('x', { alice: 10 })
  const ledger = ledgerOf(state)

  expect(ledger.apply(block(pays('alice', 'bob', 1, { chain: 'y' })))).toBe('other-chain')

  // After this block, the next has height 2. A payment is valid up to the height of its expiry.
  ledger.apply(block())
  expect(ledger.apply(block(pays('alice', 'bob', 1, { expiry: 1 })))).toBe('expired')
  expect(ledger.apply(block(pays('alice', 'bob', 1, { expiry: 2 })))).toHaveProperty('accounts')
})
