import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { MemoryBudget, type MemoryAccount, type MemoryClaim } from './memory-budget.ts'

// Checks which responses get memory, which wait, and which are aborted. Each account stands for one connection, and
// the clock is fake.

const megabyte = 1_000_000

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

/**
 * A response that asks for its memory when it is created. Its client reads nothing, so it counts as stalled unless a
 * test raises `movedBytes`, or clears `waitsForClient`. `claim.release()` ends it.
 */
class Response {
  movedBytes = 0
  waitsForClient = true
  state: 'waiting' | 'granted' | 'aborted' = 'waiting'
  readonly claim: MemoryClaim

  constructor(account: MemoryAccount, megabytes: number) {
    this.claim = account.claim(this)
    const grant = (): void => {
      this.state = 'granted'
    }
    const isReserved = this.claim.reserveResponse(megabytes * megabyte, grant)
    if (isReserved) grant()
  }

  delayed(): void {}

  abort(): void {
    this.state = 'aborted'
  }
}

/** Advances the clock, and returns the states of these responses, separated by spaces. */
function statesAfter(seconds: number, ...responses: Response[]): string {
  vi.advanceTimersByTime(seconds * 1000)
  return responses.map(({ state }) => state).join(' ')
}

test('a response larger than the budget is served alone, and does not delay smaller ones', () => {
  const account = new MemoryBudget({ connectionBytesMax: 10 * megabyte }).account()
  const first = new Response(account, 200)
  const second = new Response(account, 200)
  const small = new Response(account, 1)
  expect(statesAfter(1, first, second, small)).toBe('granted waiting granted')

  first.claim.release()
  expect(statesAfter(1, second)).toBe('granted')
})

test('connections take turns when the total is exhausted, and a cancelled call leaves the queue', () => {
  const budget = new MemoryBudget({ totalBytesMax: 10 * megabyte })
  const busy = budget.account()
  const other = budget.account()
  const a = new Response(busy, 10)
  const cancelled = new Response(busy, 10)
  const b = new Response(busy, 10)
  const c = new Response(busy, 10)
  const late = new Response(other, 10)

  // Only `a` has its memory. The cancelled call is never granted any, so its state stays 'waiting'.
  cancelled.claim.release()
  a.claim.release()
  expect(statesAfter(1, cancelled, b, c, late)).toBe('waiting granted waiting waiting')

  // The other connection is next, although c has waited longer.
  b.claim.release()
  expect(statesAfter(1, c, late)).toBe('waiting granted')

  late.claim.release()
  c.claim.release()
  expect(budget.usedBytes).toBe(0)
})

test('a stalled response is aborted only once it blocks another connection, and a slow one never', () => {
  const budget = new MemoryBudget({ totalBytesMax: 10 * megabyte })
  // A response is granted while the budget has any room left, so these two exceed it together.
  const slow = new Response(budget.account(), 6)
  const stalled = new Response(budget.account(), 6)
  setInterval(() => (slow.movedBytes += 20_000), 1000)
  expect(statesAfter(600, slow, stalled)).toBe('granted granted')

  // A third response finds the budget full. After five seconds of that, the stalled one has to give way.
  const blocked = new Response(budget.account(), 6)
  expect(statesAfter(6, slow, stalled, blocked)).toBe('granted aborted granted')
})

test('a stalled response that blocks only its own connection has the whole stall timeout', () => {
  const account = new MemoryBudget({ connectionBytesMax: 10 * megabyte }).account()
  const stalled = new Response(account, 20)
  const next = new Response(account, 20)

  // The default stall timeout is 60 seconds.
  expect(statesAfter(50, stalled, next)).toBe('granted waiting')
  expect(statesAfter(11, stalled, next)).toBe('aborted granted')
})

test('a response that the server is still building is not stalled', () => {
  const budget = new MemoryBudget({ totalBytesMax: 10 * megabyte })
  const building = new Response(budget.account(), 20)
  const next = new Response(budget.account(), 20)

  building.waitsForClient = false

  expect(statesAfter(600, building, next)).toBe('granted waiting')
})

test('responses far larger than their reservations cannot exceed the budget without bound', () => {
  const account = new MemoryBudget({ totalBytesMax: 10 * megabyte }).account()
  const responses = [new Response(account, 0.01), new Response(account, 0.01), new Response(account, 0.01)]

  // Each turns out to need 15 MB. That is tolerated until twice the total budget is in use.
  const areKept = responses.map(({ claim }) => claim.holdResponse(15 * megabyte))

  expect(areKept).toEqual([true, true, false])
  expect(statesAfter(0, ...responses)).toBe('granted granted aborted')
})
