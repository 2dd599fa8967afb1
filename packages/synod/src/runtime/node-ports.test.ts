import { setImmediate as nextTick } from 'node:timers/promises'
import * as fc from 'fast-check'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { crc32, type Disk, type Host, type Links, type Logger } from '../core/index.ts'
import { GuardedHost } from './guarded-host.ts'
import { NodeClock } from './node-clock.ts'
import { NodePorts } from './node-ports.ts'

// `NodePorts` has the services that Node.js provides to a member. `ports.endOfTurn()` asks for a call of the member's
// `flush` at the end of the event loop's tick. A fake member records such calls in `calls`.

const calls: string[] = []
let clock: NodeClock
let ports: NodePorts
let duringFlush: () => void
beforeEach(() => {
  calls.length = 0
  duringFlush = () => {}
  // The ports call the member (`host`) through a guard, which drops every call after a halt.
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
afterEach(() => clock.close())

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

// The arguments of a checksum are the bytes, a seed, and the start and end of a range.
test('the native checksum matches the portable one', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), fc.nat(200), (bytes, cut) => {
      expect(ports.checksum(bytes)).toBe(crc32(bytes))

      // A checksum is continued by passing that of the first part as the seed.
      const seed = ports.checksum(bytes.subarray(0, cut))
      const startOfRest = Math.min(cut, bytes.length)
      expect(ports.checksum(bytes.subarray(cut), seed)).toBe(crc32(bytes))
      expect(ports.checksum(bytes, seed, startOfRest)).toBe(crc32(bytes))

      // Both support a range. This one leaves out the first and the last byte.
      const noSeed = 0
      for (const checksum of [ports.checksum, crc32])
        expect(checksum(bytes, noSeed, 1, bytes.length - 1)).toBe(crc32(bytes.subarray(1, -1)))
    }),
  )
})
