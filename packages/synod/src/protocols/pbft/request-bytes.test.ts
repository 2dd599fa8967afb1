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
// Method: a is a faulty primary, and proposes requests of the maximum size, 15 MiB.
//
// A backup that accepts a request sends its prepare to all four replicas. It follows three rules:
// - It accepts at most 64 MiB of undecided requests, which is four of the maximum size, and defers the rest.
// - The next sequence number to be decided is exempt from that limit.
// - Apart from those, it keeps each member's newest request. Any other deferred request must be sent to it again.
//
// `pbftWorld('abcd')` creates four replicas, of which a is the first primary. Their messages stay in flight until
// `deliverAll` delivers those that match its filter, or `loseAll` drops them. `tell(world, from, to, message)` hands a
// message straight to a replica, and `world.fire(id, timer)` expires one of its timers.

/** To save time, digests cover only the first bytes. */
const digest = (bytes: Uint8Array): string => virtualDigests.digest(bytes.subarray(0, 256))
const zeros = new Uint8Array(requestBytesMax + 1)

function largeWorld(): PbftWorld {
  const world = pbftWorld('abcd')
  for (const id of world.ids) world.node(id).env.digest = digest
  return world
}

interface Proposal {
  readonly sequence: number
  /** The size of the request. Default: the maximum. */
  readonly length?: number
  /** The backups that get the request and its pre-prepare. */
  readonly to: readonly string[]
  /** The request's number among those of the primary. Default: `sequence`. */
  readonly commandNumber?: number
}

/** The primary assigns a sequence number to a request of its own. */
function order(world: PbftWorld, { sequence, length = requestBytesMax, to, commandNumber = sequence }: Proposal): void {
  // `keyOf` lets the test sign as a. `requestOf` makes an empty request, which then gets `length` bytes.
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
  { length: requestBytesMax, prepares: 4 },
  { length: requestBytesMax + 1, prepares: 0 },
])('a request of $length bytes gets $prepares prepares from a backup', ({ length, prepares }) => {
  const world = largeWorld()

  order(world, { sequence: 1, length, to: ['b'] })

  expect(inFlight(world, 'prepare')).toHaveLength(prepares)
})

test('after an undecided sequence number, a backup stores four maximum-size requests and defers the rest', () => {
  const world = largeWorld()
  const backups = ['b', 'c', 'd']

  // The primary skips sequence number 1, so nothing can be executed.
  for (let sequence = 2; sequence <= 7; sequence++) order(world, { sequence, to: backups })
  // b's slot for a sequence number holds a request if b has `accepted` its pre-prepare, or that has at least `arrived`.
  const holding = Object.entries(world.node('b').state.slots).filter(
    ([, { accepted, arrived }]) => accepted !== undefined || arrived !== undefined,
  )
  expect(holding.map(([sequence]) => sequence)).toEqual(['2', '3', '4', '5'])

  // The primary then fills the gap with a small request. A backup has room for request 6 only once earlier ones are
  // decided, so the primary repeats it. Request 7 needs no repetition, because the backups kept it as a's newest.
  for (let round = 0; round < 3; round++) {
    order(world, { sequence: 1, length: 10, to: backups })
    order(world, { sequence: 6, to: backups })
    world.deliverAll(({ to }) => to !== 'a')
  }
  expect(decidedOf(world.node('b').state)).toBe(7)
})

// In each interval of its timer `status`, a replica has a budget of one maximum-size request for each peer. The
// response that exceeds the budget is still sent, which makes two.
test('a replica that repeatedly fetches a large request gets it at most twice per status interval', () => {
  const world = largeWorld()
  order(world, { sequence: 1, to: ['b', 'c', 'd'] })
  world.deliverAll(({ to }) => to !== 'a')
  const requestDigest = present(world.node('b').state.log[0], 'b has decided the request').certificate.digest

  // There are two ways to ask for the request: as part of the log after a sequence number, or by its digest.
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
  for (const sequence of [3, 4, 5, 6]) order(world, { sequence, to: ['b'] })
  order(world, { sequence: 2, to: ['b'], commandNumber: 7 })
  const { state } = world.node('b')
  expect(state.slots[2]?.accepted).toBe(undefined)

  // A snapshot at 1 makes 2 the next number to be decided. b installs it only if its stable checkpoint has reached 1,
  // so the test sets that by hand. The offers from c and d then show that the snapshot is genuine, since one replica
  // could lie. The third offer stands for the finished download.
  state.stable = { ...state.stable, sequence: 1 }
  const id = { index: 1, term: 0, membership: state.membership }
  for (const from of ['c', 'd', 'c'])
    tell(world, from, 'b', { type: 'offer', snapshot: { id, executed: executedOf(state), vouchers: [] } })

  // b has sent its prepare to all four replicas.
  expect(inFlight(world, 'prepare').filter(({ sequence }) => sequence === 2)).toHaveLength(4)
})
