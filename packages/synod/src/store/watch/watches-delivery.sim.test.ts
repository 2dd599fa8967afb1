import { expect, test, vi } from 'vitest'
import { present } from '../../core/index.ts'
import { compact, put, remove, txn } from '../../../test/fixtures/store/text-requests.ts'
import {
  catchUpAndExpectAllEvents,
  RecordingReader,
  textOf,
  WatchedMember,
  watchRequest,
} from '../../../test/fixtures/store/watched-member.ts'
import type { WatchEvent, WatchReader } from './watches.ts'

// Tests what a watch's events contain, and that delivering them takes bounded memory and bounded work per step.
//
// `watches.work()` does one step of delivery, and returns true if more remains. A _live_ watch gets its events as the
// changes happen, and any other watch reads them from the history. A new store has revision 1, so the first put has 2.

/** A reader that is always ready, and passes each batch of events to `take`. */
function readyReader(take: (events: readonly WatchEvent[]) => void): WatchReader {
  return { isReady: true, take, compacted: () => {} }
}

/** A member that has applied `count` puts. */
function history(count: number, keyOf: (i: number) => string = () => 'a'): WatchedMember {
  const member = new WatchedMember()
  for (let i = 0; i < count; i++) member.apply(put(keyOf(i), `${i}`))
  return member
}

test('all watches share one event object per change, whether live or from the history', () => {
  const member = history(3)
  const delivered: WatchEvent[] = []
  const reader = readyReader((events) => delivered.push(...events))
  const live = watchRequest('a')
  const fromFirstPut = watchRequest('a', { from: 2 })
  for (const request of [live, live, fromFirstPut, fromFirstPut]) member.watches.add(request, reader)

  member.apply(put('a', 'new'))
  member.deliverAll()

  // The two live watches get the new put, and the other two get all four puts.
  expect(delivered).toHaveLength(1 + 1 + 4 + 4)
  // The live watches share one event, and those that started in the past share another four.
  expect(new Set(delivered).size).toBe(5)
})

test('a long history is read in steps, and a revision is never split', () => {
  const member = history(5000, (i) => `${i % 7}`)
  const many = Array.from({ length: 100 }, (_, i) => put(`many${i}`))
  for (let i = 0; i < 60; i++) member.apply(txn(many))

  // An empty key and the end "\0" cover all keys.
  const reader = member.watch('', { rangeEnd: '\0', from: 1 })
  let steps = 0
  while (member.watches.work()) steps++

  expect(steps).toBeGreaterThan(5)
  // A step reads 2,048 changes at most, plus the rest of a revision of up to 100. This bound leaves room to spare.
  expect(Math.max(...reader.batches)).toBeLessThan(4096 + 100)
  catchUpAndExpectAllEvents(member)
})

test('a slow reader uses no memory, because its events are reread when it is ready', () => {
  const member = new WatchedMember()
  const slow = member.watch('a')
  const quick = member.watch('a')
  slow.isReady = false

  for (let i = 0; i < 3000; i++) {
    member.apply(put('a', `${i}`))
    member.watches.work()
    expect(member.watches.pendingEvents).toBe(0)
  }
  expect(slow.received).toHaveLength(0)
  expect(quick.received).toHaveLength(3000)
  expect(member.watches.liveCount).toBe(1)

  catchUpAndExpectAllEvents(member)
  expect(slow.received).toEqual(quick.received)
})

test('events that pile up before a step are dropped and reread', () => {
  const member = new WatchedMember()
  for (let i = 0; i < 50; i++) member.watch('a')

  for (let i = 0; i < 2500; i++) member.apply(put('a', `${i}`))

  // There would be 50 × 2,500 pending events, but the limit is 100,000.
  expect(member.watches.pendingEvents).toBeLessThanOrEqual(100_000)
  catchUpAndExpectAllEvents(member)
})

test('large values that arrive together are delivered in batches of about 1 MiB', () => {
  const member = new WatchedMember()
  const batches: number[] = []
  const reader = readyReader((events) => batches.push(events.length))
  member.watches.add(watchRequest('a'), reader)

  for (let i = 0; i < 6; i++) member.apply(put('a', new Uint8Array(600_000)))
  member.deliverAll()
  expect(batches).toEqual([2, 2, 2])

  // They are not split if a compaction has removed them from the history.
  batches.length = 0
  for (let i = 0; i < 3; i++) member.apply(put('a', new Uint8Array(600_000)))
  member.apply(compact(member.store.revision))
  member.deliverAll()
  expect(batches).toEqual([3])
})

test('an event has the previous value unless that has been compacted', () => {
  const member = new WatchedMember()
  // These get the revisions 2 to 5.
  for (const operation of [put('a', '1'), put('a', '2'), remove('a'), put('a', '3')]) member.apply(operation)
  /** Watches from a revision on. Returns each event's previous value, as "revision: key=value". */
  const previousValuesFrom = (from: number): (string | undefined)[] => {
    const values: (string | undefined)[] = []
    const reader = readyReader((events) => {
      for (const { previous } of events) values.push(previous && textOf(previous))
    })
    member.watches.add(watchRequest('a', { from }), reader)
    member.deliverAll()
    return values
  }

  expect(previousValuesFrom(1)).toEqual([undefined, '2: a=1', '3: a=2', undefined])

  // The event of the compacted revision has lost its previous value.
  member.apply(compact(3))
  expect(previousValuesFrom(3)).toEqual([undefined, '3: a=2', undefined])
})

test('writes no longer visit a watch that was removed', () => {
  const { store, watches } = new WatchedMember()
  const request = watchRequest('a', { rangeEnd: 'c' })
  const watch = present(watches.add(request, new RecordingReader()), 'the interval is not empty')
  const visit = vi.fn<() => void>()
  watches.remove(watch)
  // The index reads the state of each watch that it finds for a key.
  Object.defineProperty(watch, 'state', { get: visit })
  const reader = new RecordingReader()
  watches.add(request, reader)

  store.apply(put('b'))
  while (watches.work()) continue

  // The second watch has received the put, at revision 2.
  expect(reader.received).toEqual(['2: b='])
  expect(visit).not.toHaveBeenCalled()
})
