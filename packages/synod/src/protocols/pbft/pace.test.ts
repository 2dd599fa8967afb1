import { expect, test } from 'vitest'
import { pbftWorld, propose, requestOf, tell, type PbftWorld } from '../../../test/fixtures/pbft/pbft-world.ts'
import { signedPrePrepare } from '../../../test/fixtures/pbft/pbft-steps.ts'

// Goal: a primary that responds just before the timeout is replaced, but one that is only as slow as the others is not.
// Method: there is no clock. Time is counted in status intervals, and one passes whenever the tests fire the `status`
// timers.
//
// After every 8 decisions, the backups compute how long a request has waited on average. They replace the primary if
// that exceeds 4 × (the median wait under other primaries) + 3 intervals. The ordinary view-change timeout is 10
// intervals, so a wait of 8 is slow, but never times out.
//
// `pbftWorld('abcd')` creates four replicas, of which a is the first primary. Their messages stay in flight until
// `deliverAll` delivers those that match its filter, or `loseAll` drops them. `tell(world, from, to, message)` hands a
// message straight to a replica, and `world.fire(id, timer)` expires one of its timers. `propose(world, member, text)`
// makes a member send a request. `requestOf(world, member, text, number)` only signs one, with the member's own number.

/** Decides requests one after another, each after a wait of `intervals` status intervals. */
function decide(world: PbftWorld, { requests, intervals }: { requests: number; intervals: number }): void {
  for (let left = requests; left > 0; left--) {
    propose(world, 'd', `request ${left}`)
    world.deliverAll(({ message }) => message.type === 'request')
    for (let passed = 0; passed < intervals; passed++) for (const id of world.ids) world.fire(id, 'status')
    world.deliverAll()
  }

  // The backups judge the primary when their status timers fire, so fire them once more.
  for (const id of world.ids) world.fire(id, 'status')
  world.deliverAll()
}

function views(world: PbftWorld): number[] {
  return world.ids.map((id) => world.node(id).state.view)
}

test('pitfall I21: a primary that delays every request, but stays below the timeout, is replaced', () => {
  const world = pbftWorld('abcd')
  decide(world, { requests: 10, intervals: 1 })
  expect(views(world)).toEqual([0, 0, 0, 0])

  decide(world, { requests: 8, intervals: 8 })

  expect(views(world)).toEqual([1, 1, 1, 1])
  expect(world.node('b').status.leading).toBe(true)
})

test('pitfall I21: a primary that is no slower than its predecessors is kept', () => {
  const world = pbftWorld('abcd')
  // The first slow primary has no predecessor to be compared with, so it is replaced.
  decide(world, { requests: 8, intervals: 8 })
  expect(views(world)).toEqual([1, 1, 1, 1])

  decide(world, { requests: 30, intervals: 8 })

  expect(views(world)).toEqual([1, 1, 1, 1])
})

test('large requests excuse a slow primary for only two measurements', () => {
  const world = pbftWorld('abcd')
  for (const id of world.ids) world.node(id).env.arrivingBytes = () => 1_000_000

  decide(world, { requests: 16, intervals: 5 })
  expect(views(world)).toEqual([0, 0, 0, 0])

  decide(world, { requests: 8, intervals: 5 })
  expect(views(world)).toEqual([1, 1, 1, 1])
})

test('a large request excuses a measurement that ends after its allowance has run out', () => {
  const world = pbftWorld('abcd')
  for (const id of world.ids) world.node(id).env.arrivingBytes = () => 3_000_000
  decide(world, { requests: 1, intervals: 40 })

  // The cluster is idle for longer than the allowance of 48 intervals.
  for (const id of world.ids) world.node(id).env.arrivingBytes = () => 0
  for (let passed = 0; passed < 50; passed++) decide(world, { requests: 0, intervals: 0 })
  decide(world, { requests: 7, intervals: 0 })

  expect(views(world)).toEqual([0, 0, 0, 0])
})

test('a request excuses no longer waits than its size explains', () => {
  const world = pbftWorld('abcd')
  // This size is allowed one interval.
  for (const id of world.ids) world.node(id).env.arrivingBytes = () => 63_000

  decide(world, { requests: 8, intervals: 8 })

  expect(views(world)).toEqual([1, 1, 1, 1])
})

test('a faulty member that keeps replacing its request at the backups does not make the primary appear slow', () => {
  const world = pbftWorld('abcd')
  const honest = ['a', 'b', 'c']

  // In each interval, d sends the backups, but not the primary, a request that replaces its previous one. None waits
  // long enough for a backup to forward it, so the primary must not be blamed for the wait. In every tenth interval, b
  // makes an honest request, so that there are enough decisions for the backups to judge the primary.
  for (let interval = 1; interval <= 100; interval++) {
    for (const id of ['b', 'c']) tell(world, 'd', id, requestOf(world, 'd', 'again', interval))
    if (interval % 10 === 0) propose(world, 'b', 'honest')
    for (const id of honest) world.fire(id, 'status')
    world.deliverAll(({ to }) => to !== 'd')
  }

  expect(views(world)).toEqual([0, 0, 0, 0])
})

test('backups time an ignored request even while the primary keeps ordering its own', () => {
  const world = pbftWorld('abcd')
  const backups = ['b', 'c', 'd']
  const primaryRequest = (sequence: number): ReturnType<typeof requestOf> => requestOf(world, 'a', 'own', sequence)
  for (const id of backups) tell(world, 'a', id, primaryRequest(1))

  // In each status interval, the faulty primary orders one request of its own, and sends the next. A backup times only
  // the oldest waiting request. If each of a's requests took over the age of the one before, b's would never be timed.
  for (let sequence = 1; sequence <= 6; sequence++) {
    if (sequence === 3) propose(world, 'b', 'ignored')
    const prePrepare = signedPrePrepare(world, { by: 'a', view: 0, sequence }, primaryRequest(sequence))
    for (const id of backups) tell(world, 'a', id, prePrepare, primaryRequest(sequence + 1))
    world.deliverAll(({ to }) => to !== 'a')
    for (const id of backups) world.fire(id, 'status')
  }

  // All six of a's requests were executed, and yet the request that c's view-change timer awaits is the one from b.
  expect(world.node('c').state).toMatchObject({ lastExecuted: { a: 6 }, awaited: { origin: 'b' } })
})
