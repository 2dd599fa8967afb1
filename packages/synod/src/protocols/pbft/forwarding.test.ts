import { expect, test } from 'vitest'
import { inFlight, loseAll, pbftWorld, propose, requestOf, tell } from '../../../test/fixtures/pbft/pbft-world.ts'
import { passStatusIntervals, requestNextView } from '../../../test/fixtures/pbft/pbft-steps.ts'
import type { PbftWorld } from '../../../test/fixtures/pbft/pbft-world.ts'

// Goal: a backup blames the primary only for a request that the primary has been sent, and does blame it for those.
// Method: the faulty member d sends requests to single replicas, and the test fires their status timers.
//
// A request is _ordered_ once the primary has assigned it a sequence number, in a pre-prepare. If a request is late and
// not ordered, the backup first forwards it to the primary. The backup then _times_ the request: it starts its
// view-change timer, and will ask for a new primary unless the request is executed before that timer expires.
//
// `pbftWorld('abcd')` creates four replicas, of which a is the first primary. Their messages stay in flight until
// `deliverAll` delivers those that match its filter, or `loseAll` drops them. `tell(world, from, to, message)` hands a
// message straight to a replica, and `world.fire(id, timer)` expires one of its timers.
// `requestOf(world, member, text, number)` signs a request. A link counts as busy while its `backlog` is above zero.
//
// Each firing of the status timer ends one interval. A small request is forwarded and timed in interval 2.

/**
 * A request of this size is allowed 2 extra intervals for each transfer: first from its member to the backup, and then
 * from the backup to the primary. Over a busy link, it is therefore forwarded in interval 4, and timed in interval 6.
 */
const largeText = 'x'.repeat(125_000)

/**
 * Fires b's status timer until b starts its view-change timer. Returns the intervals in which b `forwarded` a request,
 * and the one in which it started the timer (`timed`), counted from 1.
 */
function watchBackup(world: PbftWorld): { forwarded: number[]; timed: number | undefined } {
  const forwarded: number[] = []
  for (let interval = 1; interval <= 10; interval++) {
    loseAll(world)
    world.fire('b', 'status')

    if (inFlight(world, 'request').length > 0) forwarded.push(interval)
    if (world.timers('b').includes('viewChange')) return { forwarded, timed: interval }
  }
  return { forwarded, timed: undefined }
}

test('a backup forwards a request although an older one of the same member is ordered', () => {
  const world = pbftWorld('abcd')
  propose(world, 'd', 'ordinary')
  world.deliverAll(({ message }) => message.type === 'request' || message.type === 'prePrepare')

  // d sends its next request only to b. Any number above that of the ordered request would do.
  const laterNumber = 100
  tell(world, 'd', 'b', requestOf(world, 'd', 'withheld', laterNumber))

  expect(watchBackup(world)).toEqual({ forwarded: [2], timed: 2 })
})

test('a backup times an ordered request without forwarding it', () => {
  const world = pbftWorld('abcd')

  propose(world, 'd', 'ordinary')
  world.deliverAll(({ message }) => message.type === 'request' || message.type === 'prePrepare')

  expect(watchBackup(world)).toEqual({ forwarded: [], timed: 2 })
})

test('a large request is forwarded once over a link that stays busy, and is timed only after its transfer', () => {
  const world = pbftWorld('abcd')
  world.node('b').env.backlog = () => 1

  tell(world, 'd', 'b', requestOf(world, 'd', largeText))

  expect(watchBackup(world)).toEqual({ forwarded: [4], timed: 6 })
})

test('a request that was sent to one primary is sent to the next before it is timed again', () => {
  const world = pbftWorld('abcd')
  world.node('c').env.backlog = () => 1
  tell(world, 'd', 'c', requestOf(world, 'd', largeText))
  // In the fourth interval, c forwards the request to a.
  passStatusIntervals(world, 'c', 4)
  loseAll(world)

  // b becomes the primary, and another four intervals pass.
  requestNextView(world, 'a', 'b')
  world.deliverAll()
  passStatusIntervals(world, 'c', 4)

  expect(world.node('c').state.view).toBe(1)
  expect(world.underWay.filter(({ message }) => message.type === 'request')).toMatchObject([{ to: 'b' }])
  expect(world.timers('c')).not.toContain('viewChange')
})

test('a request that is withheld or has no predecessor does not make the primary appear slow', () => {
  const world = pbftWorld('abcd')
  world.node('b').env.backlog = () => 1

  // b has not yet forwarded this request when the test ends, because a large request is late only after 4 intervals.
  tell(world, 'd', 'b', requestOf(world, 'd', largeText))
  // c's request number 2 is pipelined behind its number 1, which never arrives.
  tell(world, 'c', 'b', { ...requestOf(world, 'c', 'x', 2), after: 1 })
  passStatusIntervals(world, 'b', 3)

  // `pace.waited` adds up the intervals of waiting that b blames on the primary.
  expect(world.node('b').state.pace.waited).toBe(0)
})

test('a backup stops timing a request once another one with the same number is executed', () => {
  const world = pbftWorld('abcd')
  // The faulty d signs two requests with the same number. b waits for one, but the primary orders the other.
  tell(world, 'd', 'b', requestOf(world, 'd', 'one'))
  tell(world, 'd', 'a', requestOf(world, 'd', 'another'))
  passStatusIntervals(world, 'b', 2)
  expect(world.timers('b')).toContain('viewChange')

  world.deliverAll()

  expect(world.timers('b')).not.toContain('viewChange')
})

test('a faulty primary gains no time with a long round trip', () => {
  const world = pbftWorld('abcd')
  // A backup allows more time if the replicas are distant. But only a is slow to respond here, which it could fake.
  world.node('b').env.roundTrip = (id) => (id === 'a' ? 60_000 : 0)

  tell(world, 'd', 'b', requestOf(world, 'd', 'x'))

  expect(watchBackup(world)).toEqual({ forwarded: [2], timed: 2 })
})
