import { setImmediate as nextTick } from 'node:timers/promises'
import * as fc from 'fast-check'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { crc32, type Disk, type Host, type Links, type Logger } from '../core/index.ts'
import { GuardedHost } from './guarded-host.ts'
import { NodeClock } from './node-clock.ts'
import { NodePorts } from './node-ports.ts'
import { eventually } from '../../test/fixtures/transport/eventually.ts'

// Tests the ports and the clock of a real member. A fake member records in `calls` when they call it.
// `ports.endOfTurn()` asks for the member's `flush` at the end of the event loop's tick, and `clock.alarm(time)` for
// its `alarm`.

const calls: string[] = []
let clock: NodeClock
let ports: NodePorts
let duringFlush: () => void
beforeEach(() => {
  calls.length = 0
  duringFlush = () => {}
  const guard = new GuardedHost(() => calls.push('halted'))
  const nothing = (): void => {}
  const host: Host = {
    alarm: () => void calls.push('alarm'),
    flush: () => {
      calls.push('flush')
      duringFlush()
    },
    arrived: nothing,
    greeted: nothing,
    refused: nothing,
    connected: nothing,
    introduce: () => undefined,
  }
  guard.bind(host)
  clock = new NodeClock(() => guard.alarm())
  const log: Logger = { debug: nothing, info: nothing, warn: nothing, error: nothing }
  const links: Links = { send: () => false, reconfigure: nothing, requireHandshake: nothing }
  const disk: Partial<Disk> = {}
  ports = new NodePorts({ host: guard, clock, disk: disk as Disk, links, log })
})
afterEach(() => {
  clock.close()
  vi.useRealTimers()
})

test('several requests for a flush cause one flush at the end of the tick', async () => {
  ports.endOfTurn()
  ports.endOfTurn()
  expect(calls).toEqual([])

  await nextTick()
  expect(calls).toEqual(['flush'])
  await nextTick()
  expect(calls).toEqual(['flush'])
})

test('a request during a flush causes another flush in the next tick', async () => {
  duringFlush = () => {
    duringFlush = () => {}
    ports.endOfTurn()
  }

  ports.endOfTurn()

  await nextTick()
  expect(calls).toEqual(['flush'])

  await nextTick()
  expect(calls).toEqual(['flush', 'flush'])
})

test('nothing is flushed after a halt', async () => {
  ports.endOfTurn()
  ports.halt({ code: 'disk', message: 'gone' })

  await nextTick()
  expect(calls).toEqual(['halted'])
})

test('the native checksum matches the portable one', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), fc.nat(200), (bytes, cut) => {
      expect(ports.checksum(bytes)).toBe(crc32(bytes))

      // The arguments are the bytes, a seed, and the start and end of a range. A checksum is continued by passing that
      // of the first part as the seed.
      const seed = ports.checksum(bytes.subarray(0, cut))
      expect(ports.checksum(bytes.subarray(cut), seed)).toBe(crc32(bytes))
      expect(ports.checksum(bytes, seed, Math.min(cut, bytes.length))).toBe(crc32(bytes))
      for (const checksum of [ports.checksum, crc32])
        expect(checksum(bytes, 0, 1, bytes.length - 1)).toBe(crc32(bytes.subarray(1, -1)))
    }),
  )
})

/** Fake timers and immediates, with a matching clock. */
function useVirtualTime(): void {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setImmediate', 'clearImmediate', 'performance'] })
}

test('an alarm fires once, on time', () => {
  useVirtualTime()
  clock.alarm(clock.now() + 50)

  vi.advanceTimersByTime(49)
  expect(calls).toEqual([])

  vi.advanceTimersByTime(10)
  expect(calls).toEqual(['alarm'])

  vi.advanceTimersByTime(1000)
  expect(calls).toEqual(['alarm'])
})

test('a later alarm replaces the current one, and keeps its timer', () => {
  useVirtualTime()
  const begin = clock.now()
  for (let i = 0; i < 100; i++) clock.alarm(begin + 50 + i)
  expect(vi.getTimerCount()).toBe(1)

  // The last alarm is due after 149 ms.
  vi.advanceTimersByTime(148)
  expect(calls).toEqual([])

  vi.advanceTimersByTime(10)
  expect(calls).toEqual(['alarm'])
})

test('an earlier alarm replaces the current one', () => {
  useVirtualTime()
  clock.alarm(clock.now() + 1000)
  clock.alarm(clock.now() + 10)

  vi.advanceTimersByTime(20)
  expect(calls).toEqual(['alarm'])

  vi.advanceTimersByTime(2000)
  expect(calls).toEqual(['alarm'])
})

test('a cancelled alarm does not fire', () => {
  useVirtualTime()
  clock.alarm(clock.now() + 10)
  clock.alarm(undefined)

  vi.advanceTimersByTime(100)
  expect(calls).toEqual([])
})

test('an alarm beyond the limit of a timer does not fire immediately', () => {
  useVirtualTime()
  // A timer of Node.js can wait for at most 2 ** 31 - 1 ms.
  clock.alarm(clock.now() + 2 ** 32)

  vi.advanceTimersByTime(2 ** 31 + 10)
  expect(calls).toEqual([])

  vi.advanceTimersByTime(2 ** 31 + 10)
  expect(calls).toEqual(['alarm'])
})

test('after a pause of the process, the sockets are read before the alarm fires', async () => {
  clock.alarm(clock.now() + 1)
  const heartbeat = new MessageChannel()
  heartbeat.port2.addEventListener('message', () => calls.push('heartbeat'))
  heartbeat.port2.start()
  heartbeat.port1.postMessage('heartbeat')

  const until = clock.now() + 20
  // Block as if the process were suspended, until both the timer and the message are due.
  while (clock.now() < until);

  await eventually(() => expect(calls).toContain('alarm'))
  expect(calls).toEqual(['heartbeat', 'alarm'])
  heartbeat.port1.close()
})
