import { expect, test } from 'vitest'
import { Budget, type Share } from './budget.ts'

function shareOf(budget: Budget, bytes: number): Share {
  const share = budget.newShare()
  budget.resize(share, bytes)
  return share
}

test('one share may have any size, and the others must fit together', () => {
  const budget = new Budget(10)

  const attempts = [6, 100, 6, 4, 1].map((bytes) => budget.tryResize(budget.newShare(), bytes))

  expect([attempts, budget.used]).toEqual([[true, true, false, true, false], 110])
})

test('shares keep their size while they wait, and become exempt in their order', () => {
  const budget = new Budget(10)
  const exempt = shareOf(budget, 100)
  const first = shareOf(budget, 5)
  const second = shareOf(budget, 5)
  void budget.claim(first, 50)
  void budget.claim(second, 50)
  const whileWaiting = [first.bytes, second.bytes, budget.waiting]

  budget.release(exempt)

  expect(whileWaiting).toEqual([5, 5, 2])
  expect([budget.tryResize(second, 50), budget.tryResize(first, 50), budget.waiting]).toEqual([false, true, 1])
})

test('a claim that fits passes an older one', () => {
  const budget = new Budget(10)
  shareOf(budget, 100)
  const holder = shareOf(budget, 10)
  const large = budget.newShare()
  const modest = budget.newShare()
  void budget.claim(large, 50)
  void budget.claim(modest, 4)

  budget.release(holder)

  expect([large.bytes, modest.bytes, budget.waiting]).toEqual([0, 4, 1])
})

test('a share is exempt until it has shrunk enough to fit', () => {
  const budget = new Budget(10)
  const exempt = shareOf(budget, 100)
  void budget.claim(budget.newShare(), 50)

  budget.resize(exempt, 11)
  const whileLarge = budget.waiting
  budget.resize(exempt, 10)

  expect([whileLarge, budget.waiting]).toEqual([1, 0])
})

test('a claim that is withdrawn gets nothing', async () => {
  const budget = new Budget(10)
  const exempt = shareOf(budget, 100)
  const gone = budget.newShare()
  const claim = budget.claim(gone, 50)

  budget.withdrawClaim(gone)
  await claim
  budget.release(exempt)

  expect([gone.bytes, budget.tryResize(budget.newShare(), 100)]).toEqual([0, true])
})

test('while claims wait, only a small share grows without one', () => {
  const budget = new Budget(80)
  const exempt = shareOf(budget, 100)
  void budget.claim(budget.newShare(), 100)
  const growing = budget.newShare()

  const attempts = [budget.tryResize(growing, 10), budget.tryResize(growing, 11), budget.tryResize(exempt, 200)]

  expect(attempts).toEqual([true, false, true])
})
