import { expect, test } from 'vitest'
import { inFlight, loseAll, pbftWorld, propose, requestOf, tell } from '../../../test/fixtures/pbft/pbft-world.ts'
import { passStatusIntervals } from '../../../test/fixtures/pbft/pbft-steps.ts'
import type { PbftWorld } from '../../../test/fixtures/pbft/pbft-world.ts'
import type { Request } from './messages.ts'
import { queueOf } from './pipelining.ts'

// A distant member sends further requests while its first is in flight. A "pipelined" request names its predecessor in
// `after`, and a "plain" one does not. After a problem, the member "pauses" its pipeline: it sends a request only once
// the previous one has been executed.
//
// `pbftWorld('abcd')` creates four replicas, of which a is the first primary. Their messages stay in flight until
// `deliverAll` delivers those that match its filter, or `loseAll` drops them. `tell(world, from, to, message)` hands a
// message straight to a replica, and `world.fire(id, timer)` expires one of its timers.
// `propose(world, member, text, number)` returns whether the member has sent the request with that number.

/** The distant member d has three requests in flight. */
function withThreeInFlight(): PbftWorld {
  const world = pbftWorld('abcd')
  // A member pipelines only if its round trips take a significant time.
  world.node('d').env.roundTrip = () => 10
  for (const sequence of [1, 2, 3]) expect(propose(world, 'd', 'x', sequence)).toBe(true)
  return world
}

/** d's request with this number. */
const plain = (world: PbftWorld, sequence: number): Request => requestOf(world, 'd', 'x', sequence)
/** The same request, marked as following d's previous one. */
const pipelined = (world: PbftWorld, sequence: number): Request => ({ ...plain(world, sequence), after: sequence - 1 })

/** The numbers of the commands that d has executed, in order. */
function executed(world: PbftWorld): (number | undefined)[] {
  return world.decided.filter(({ id }) => id === 'd').map(({ command }) => command?.sequence)
}

test('the primary orders pipelined requests in turn, whichever arrives first', () => {
  const world = withThreeInFlight()

  tell(world, 'd', 'a', pipelined(world, 3), plain(world, 1), pipelined(world, 2))
  expect(world.node('a').state.lastOrdered).toBe(3)

  world.deliverAll()
  expect(executed(world)).toEqual([1, 2, 3])
  // No request is left in a queue.
  expect(world.node('b').state.queues).toEqual({})
})

test('late requests are resent together, and pause the pipeline for a while', () => {
  const world = withThreeInFlight()
  loseAll(world)

  // A request is late, and so is resent, after two status intervals.
  passStatusIntervals(world, 'd', 2)
  world.deliverAll()
  expect(executed(world)).toEqual([1, 2, 3])

  // During the pause, d has only one request in flight.
  expect(propose(world, 'd', 'x', 4)).toBe(true)
  expect(propose(world, 'd', 'x', 5)).toBe(false)

  // The pause lasts 100 status intervals.
  passStatusIntervals(world, 'd', 100)
  expect(propose(world, 'd', 'x', 6)).toBe(true)
})

// A request in d's name with a higher number was signed by another process with d's key. A request is executed only if
// its number exceeds the member's last one, so one that is queued behind it could never be executed.
test('no request is pipelined behind a higher number that a peer has forwarded', () => {
  const world = withThreeInFlight()
  world.deliverAll()

  tell(world, 'c', 'd', plain(world, 1000))

  expect(propose(world, 'd', 'x', 4)).toBe(false)
})

// A faulty primary could otherwise skip the same operation forever, while the backups see steady progress. With only
// one request in flight, the view-change timer covers every request.
test('a skipped request pauses the pipeline', () => {
  const world = withThreeInFlight()

  // Request 2 reaches the primary first, without the note that it follows request 1.
  tell(world, 'c', 'a', plain(world, 2))
  world.deliverAll()

  expect(executed(world)).toEqual([2, 3])
  // During the pause, d has only one request in flight.
  expect(propose(world, 'd', 'x', 4)).toBe(true)
  expect(propose(world, 'd', 'x', 5)).toBe(false)
})

// With `publishContact(text, number)`, a member sends a request with its own metadata, such as its address. That
// request must be the only one in flight. If the commands did not pause for it, a busy member could never send it.
test('the pipeline drains for metadata, and no command follows metadata', () => {
  const world = withThreeInFlight()

  // The metadata must wait for the three requests, and further commands must wait for the metadata.
  world.ask('d', (pbft) => expect(pbft.publishContact('new', 4)).toBe(false))
  expect(propose(world, 'd', 'x', 5)).toBe(false)

  world.deliverAll()
  // The pause for the metadata ends after two status intervals. So the command below is refused only because the
  // metadata is in flight.
  passStatusIntervals(world, 'd', 2)
  world.ask('d', (pbft) => expect(pbft.publishContact('new', 6)).toBe(true))
  expect(propose(world, 'd', 'x', 7)).toBe(false)
})

// Without the bound, a faulty member could make its peers store any number of requests. The signature does not cover
// `after`, so a faulty peer could change the order of another member's requests if forwarded ones were queued.
test('a queue is bounded, and only its own member can add to it', () => {
  const world = pbftWorld('abcd')

  // c forwards d's requests to a, while d itself sends them to b.
  for (let sequence = 2; sequence < 50; sequence++) {
    tell(world, 'c', 'a', pipelined(world, sequence))
    tell(world, 'd', 'b', pipelined(world, sequence))
  }

  expect(queueOf(world.node('a').state, 'd')).toHaveLength(0)
  // A member queues up to 16 requests of its own, and its peers accept twice as many.
  expect(queueOf(world.node('b').state, 'd')).toHaveLength(32)
})

// A backup runs a timer for one request of each member, and replaces a primary that does not order it in time. If d's
// pipeline could keep that request waiting, a faulty d could get a correct primary replaced.
test('a faulty member cannot keep the request that backups time behind its pipeline', () => {
  const world = withThreeInFlight()
  // The primary orders d's three requests, but no votes arrive, so none is executed yet.
  world.deliverAll(({ message }) => message.type === 'request' || message.type === 'prePrepare')

  // d sends request 100 only to b, which forwards it after two status intervals.
  tell(world, 'd', 'b', plain(world, 100))
  passStatusIntervals(world, 'b', 2)
  expect(inFlight(world, 'request')).toEqual([plain(world, 100)])

  // The primary orders it, although d tries to continue its pipeline.
  tell(world, 'b', 'a', plain(world, 100))
  tell(world, 'd', 'a', pipelined(world, 4))
  world.deliverAll()
  expect(executed(world)).toEqual([1, 2, 3, 100])
})
