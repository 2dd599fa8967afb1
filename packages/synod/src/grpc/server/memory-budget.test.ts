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

  constructor(account: MemoryAccount, bytes: number) {
    this.claim = account.claim(this)
    const grant = (): void => {
      this.state = 'granted'
    }
    const isReserved = this.claim.reserveResponse(bytes, grant)
    if (isReserved) grant()
  }

  /** The budget calls this when the response has to wait for memory. */
  delayed(): void {}

  abort(): void {
    this.state = 'aborted'
  }
}

function advanceSeconds(seconds: number): void {
  vi.advanceTimersByTime(seconds * 1000)
}

/** Replaces each response with its state. */
function statesOf(responses: Record<string, Response>): Record<string, Response['state']> {
  return Object.fromEntries(Object.entries(responses).map(([name, { state }]) => [name, state]))
}

test('a response larger than the budget is served alone, and does not delay smaller ones', () => {
  const account = new MemoryBudget({ connectionBytesMax: 10 * megabyte }).account()
  const first = new Response(account, 200 * megabyte)
  const second = new Response(account, 200 * megabyte)
  const small = new Response(account, megabyte)
  advanceSeconds(1)
  expect(statesOf({ first, second, small })).toEqual({ first: 'granted', second: 'waiting', small: 'granted' })

  first.claim.release()
  advanceSeconds(1)
  expect(second.state).toBe('granted')
})

test('connections take turns when the total is exhausted, and a cancelled call leaves the queue', () => {
  const budget = new MemoryBudget({ totalBytesMax: 10 * megabyte })
  const busy = budget.account()
  const other = budget.account()
  const a = new Response(busy, 10 * megabyte)
  const cancelled = new Response(busy, 10 * megabyte)
  const b = new Response(busy, 10 * megabyte)
  const c = new Response(busy, 10 * megabyte)
  const late = new Response(other, 10 * megabyte)

  // Only `a` has its memory. The cancelled call is never granted any, so its state stays 'waiting'.
  cancelled.claim.release()
  a.claim.release()
  advanceSeconds(1)
  expect(cancelled.state).toBe('waiting')
  expect(statesOf({ b, c, late })).toEqual({ b: 'granted', c: 'waiting', late: 'waiting' })

  // The other connection is next, although c has waited longer.
  b.claim.release()
  advanceSeconds(1)
  expect(statesOf({ c, late })).toEqual({ c: 'waiting', late: 'granted' })

  late.claim.release()
  c.claim.release()
  expect(budget.usedBytes).toBe(0)
})

test('a stalled response is aborted only once it blocks another connection, and a slow one never', () => {
  const budget = new MemoryBudget({ totalBytesMax: 10 * megabyte })
  // A response is granted while the budget has any room left, so these two exceed it together.
  const slow = new Response(budget.account(), 6 * megabyte)
  const stalled = new Response(budget.account(), 6 * megabyte)
  // This is just above the 16 KiB that count as progress.
  setInterval(() => (slow.movedBytes += 20_000), 1000)
  advanceSeconds(600)
  expect(statesOf({ slow, stalled })).toEqual({ slow: 'granted', stalled: 'granted' })

  // A third response finds the budget full. After five seconds of that, the stalled one has to give way.
  const blocked = new Response(budget.account(), 6 * megabyte)
  advanceSeconds(6)
  expect(statesOf({ slow, stalled, blocked })).toEqual({ slow: 'granted', stalled: 'aborted', blocked: 'granted' })
})

test('a stalled response that blocks only its own connection has the whole stall timeout', () => {
  const account = new MemoryBudget({ connectionBytesMax: 10 * megabyte }).account()
  const stalled = new Response(account, 20 * megabyte)
  const next = new Response(account, 20 * megabyte)

  // The default stall timeout is 60 seconds.
  advanceSeconds(50)
  expect(statesOf({ stalled, next })).toEqual({ stalled: 'granted', next: 'waiting' })

  advanceSeconds(11)
  expect(statesOf({ stalled, next })).toEqual({ stalled: 'aborted', next: 'granted' })
})

test('a response that the server is still building is not stalled', () => {
  const budget = new MemoryBudget({ totalBytesMax: 10 * megabyte })
  const building = new Response(budget.account(), 20 * megabyte)
  const next = new Response(budget.account(), 20 * megabyte)

  building.waitsForClient = false
  advanceSeconds(600)

  expect(statesOf({ building, next })).toEqual({ building: 'granted', next: 'waiting' })
})

test('responses far larger than their reservations cannot exceed the budget without bound', () => {
  const account = new MemoryBudget({ totalBytesMax: 10 * megabyte }).account()
  const reservedBytes = 10_000
  const responses = Array.from({ length: 3 }, () => new Response(account, reservedBytes))

  // Each turns out to need 15 MB. That is tolerated until twice the total budget is in use.
  const areKept = responses.map(({ claim }) => claim.holdResponse(15 * megabyte))
  advanceSeconds(0)

  expect(areKept).toEqual([true, true, false])
  expect(responses.map(({ state }) => state)).toEqual(['granted', 'granted', 'aborted'])
})
