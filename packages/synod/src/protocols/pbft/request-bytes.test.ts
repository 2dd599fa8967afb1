import { expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { virtualDigests } from '../../simulator/index.ts'
import {
  inFlight,
  keyOf,
  loseAll,
  pbftWorld,
  requestOf,
  tell,
  type PbftWorld,
} from '../../../test/fixtures/pbft/pbft-world.ts'
import type { Request } from './messages.ts'
import { requestBytesMax } from './request-bytes.ts'
import { decidedOf, executedOf } from './state.ts'
import { digestOf, requestStatement, signedPhase } from './statements.ts'

// Goal: large requests from a faulty replica neither overflow a frame nor exhaust memory.
// Method: a is a faulty primary. To save time, digests cover only the first bytes. A backup that accepts a request
// sends its prepare to all four replicas. It stores at most 64 MiB of undecided requests, or four of the maximum size.
//
// `pbftWorld('abcd')` creates four replicas, of which a is the first primary. Their messages stay in flight until
// `deliverAll` delivers those that match its filter, or `loseAll` drops them. `tell(world, from, to, message)` hands a
// message straight to a replica, and `world.fire(id, timer)` expires one of its timers.

const digest = (bytes: Uint8Array): string => virtualDigests.digest(bytes.subarray(0, 256))
const zeros = new Uint8Array(requestBytesMax + 1)

function largeWorld(): PbftWorld {
  const world = pbftWorld('abcd')
  for (const id of world.ids) world.node(id).env.digest = digest
  return world
}

/**
 * The primary assigns this sequence number to its own request of `length` bytes, and tells the replicas in `to`.
 * `commandNumber` is the request's number among those of the primary.
 */
function order(
  world: PbftWorld,
  sequence: number,
  length: number,
  to: readonly string[],
  commandNumber = sequence,
): void {
  const { options, env: port } = keyOf(world, 'a')
  const env = { ...port, digest }
  const command = { ...requestOf(world, 'a', '', commandNumber).command, bytes: zeros.subarray(0, length) }

  const requestDigest = digestOf(env, command)
  const signature = env.sign(requestStatement(options.instance, requestDigest))
  const request: Request = { type: 'request', command, content: 'operations', signature }

  const prePrepare = signedPhase({ env, options }, 'prePrepare', { view: 0, sequence, digest: requestDigest })
  // A backup keeps only the newest request of each member, unless a pre-prepare is waiting for an older one. So the
  // request is sent both before and after its pre-prepare.
  for (const id of to) tell(world, 'a', id, request, prePrepare, request)
}

test.each([
  [requestBytesMax, 4],
  [requestBytesMax + 1, 0],
])('a request of %i bytes gets %i prepares from a backup', (length, prepares) => {
  const world = largeWorld()

  order(world, 1, length, ['b'])

  expect(inFlight(world, 'prepare')).toHaveLength(prepares)
})

test('after an undecided sequence number, a backup stores four maximum-size requests and defers the rest', () => {
  const world = largeWorld()
  const backups = ['b', 'c', 'd']

  // The primary skips sequence number 1, so nothing can be executed.
  for (let sequence = 2; sequence <= 7; sequence++) order(world, sequence, requestBytesMax, backups)
  const holding = Object.entries(world.node('b').state.slots).filter(
    ([, { accepted, arrived }]) => accepted !== undefined || arrived !== undefined,
  )
  expect(holding.map(([sequence]) => sequence)).toEqual(['2', '3', '4', '5'])

  // The primary then fills the gap with a small request. A backup has room for request 6 only once earlier ones are
  // decided, so the primary repeats it. Request 7 needs no repetition, because the backups kept it as a's newest.
  for (let round = 0; round < 3; round++) {
    order(world, 1, 10, backups)
    order(world, 6, requestBytesMax, backups)
    world.deliverAll(({ to }) => to !== 'a')
  }
  expect(decidedOf(world.node('b').state)).toBe(7)
})

test('a replica that repeatedly fetches a large request gets it at most twice per status interval', () => {
  const world = largeWorld()
  order(world, 1, requestBytesMax, ['b', 'c', 'd'])
  world.deliverAll(({ to }) => to !== 'a')
  const requestDigest = present(world.node('b').state.log[0], 'b has decided the request').certificate.digest

  for (const query of [
    { type: 'fetch', after: 0 },
    { type: 'fetchRequest', sequence: 1, digest: requestDigest },
  ] as const) {
    // Begin a new status interval, which renews the budget for responses, and drop the messages so far.
    world.fire('b', 'status')
    loseAll(world)

    for (let i = 0; i < 100; i++) tell(world, 'a', 'b', query)

    expect(world.underWay.length).toBeGreaterThan(0)
    expect(world.underWay.length).toBeLessThanOrEqual(2)
  }
})

test('a request deferred by the size limit is prepared once a snapshot covers the earlier ones', () => {
  const world = largeWorld()
  // Four requests use up b's room, so it defers the one for sequence number 2, but keeps it as a's newest.
  for (const sequence of [3, 4, 5, 6]) order(world, sequence, requestBytesMax, ['b'])
  const newestCommandNumber = 7
  order(world, 2, requestBytesMax, ['b'], newestCommandNumber)
  const { state } = world.node('b')
  expect(state.slots[2]?.accepted).toBe(undefined)

  // A snapshot at 1 makes 2 the next number to be decided, which is exempt from the limit. b installs a snapshot only
  // up to its stable checkpoint. Offers from c and d confirm the snapshot, and the third offer installs it.
  state.stable = { ...state.stable, sequence: 1 }
  const id = { index: 1, term: 0, membership: state.membership }
  for (const from of 'cdc')
    tell(world, from, 'b', { type: 'offer', snapshot: { id, executed: executedOf(state), vouchers: [] } })

  expect(inFlight(world, 'prepare').filter(({ sequence }) => sequence === 2)).toHaveLength(4)
})
