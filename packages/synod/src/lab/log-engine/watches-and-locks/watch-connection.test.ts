import { expect, test } from 'vitest'
import { encodeUtf8, seeded } from '../../../core/index.ts'
import { ReplicatedStore } from '../../../store/index.ts'
import { Connection, MemberWatches, type WatchedWorld, type WatchResponse } from './watch-connection.ts'

test('responses that arrive simultaneously keep their order', () => {
  const arrivals: (() => void)[] = []
  const world: WatchedWorld = {
    random: seeded(1),
    now: () => 0,
    after: (_, arrive) => void arrivals.push(arrive),
    up: () => [],
    revisions: new Map(),
    check: { markInForce: () => undefined, fail: (message) => expect.fail(message) },
  }
  const member = new MemberWatches(new ReplicatedStore(), () => undefined)
  const request = { key: encodeUtf8('a'), rangeEnd: new Uint8Array(0), from: 1 }
  const latency = 0
  const received: WatchResponse[] = []
  const connection = new Connection(member, request, latency, world, (response) => void received.push(response))

  connection.take([], 1)
  connection.take([], 2)
  // Of two events that are due at the same time, a rounding error can make the simulator run the second one first.
  for (const arrive of arrivals.toReversed()) arrive()

  expect(received).toMatchObject([{ through: 1 }, { through: 2 }])
})
