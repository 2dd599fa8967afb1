import { expect, test } from 'vitest'
import { Budget } from './budget.ts'

test('claims are granted in their order, and a small one does not pass a large one', () => {
  const budget = new Budget(10)
  const [holder, large, small] = [budget.newShare(), budget.newShare(), budget.newShare()]
  budget.resize(holder, 5)

  void budget.claim(large, 8)
  void budget.claim(small, 2)
  const whileHeld = [large.bytes, small.bytes]
  budget.resize(holder, 0)

  expect(whileHeld).toEqual([0, 0])
  expect([large.bytes, small.bytes, budget.used]).toEqual([8, 2, 10])
})

test('new shares get only the room that the oldest claim will not need', () => {
  const budget = new Budget(10)
  const [holder, large, first, second] = [budget.newShare(), budget.newShare(), budget.newShare(), budget.newShare()]
  budget.resize(holder, 4)
  void budget.claim(large, 7)

  const attempts = [
    budget.tryResize(first, 2),
    budget.tryResize(second, 2),
    budget.tryResize(first, 4),
    budget.tryResize(second, 1),
  ]
  budget.resize(holder, 0)

  expect([attempts, large.bytes]).toEqual([[true, false, false, true], 7])
})

test('a share is empty while it waits, so two that want to grow do not block each other', () => {
  const budget = new Budget(10)
  const [first, second] = [budget.newShare(), budget.newShare()]
  budget.resize(first, 5)
  budget.resize(second, 5)

  void budget.claim(first, 8)
  void budget.claim(second, 8)

  expect([first.bytes, second.bytes, budget.waiting]).toEqual([8, 0, 1])
})

test('a claim for more than the budget is granted once it would be alone', () => {
  const budget = new Budget(10)
  const share = budget.newShare()
  const uncharge = budget.charge(1)

  void budget.claim(share, 15)
  const whileCharged = share.bytes
  uncharge()

  expect([whileCharged, share.bytes]).toEqual([0, 15])
})

test('a claim that is withdrawn gets nothing, and lets the next one in', async () => {
  const budget = new Budget(10)
  const [gone, next] = [budget.newShare(), budget.newShare()]
  budget.charge(5)
  const claims = [budget.claim(gone, 8), budget.claim(next, 2)]

  budget.withdrawClaim(gone)
  await Promise.all(claims)

  expect([gone.bytes, next.bytes]).toEqual([0, 2])
})
