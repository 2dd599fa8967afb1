import { expect, test } from 'vitest'
import {
  pbftWorld,
  prePrepareOf,
  propose,
  requestOf,
  tell,
  type PbftWorld,
} from '../../../test/fixtures/pbft/pbft-world.ts'

// Goal: a primary that responds just before the timeout is replaced, but one that is only as slow as the others is not.
// Method: there is no clock. The status timers fire a given number of times before a request's messages are delivered.
// Backups judge the primary after every 8 decisions. They tolerate an average wait of 3 intervals, plus 4 times that
// under other primaries. The view-change timeout is 10 intervals, so a wait of 8 is slow, but never times out.
//
// `pbftWorld('abcd')` creates four replicas, of which a is the first primary. Their messages stay in flight until
// `deliverAll` delivers those that match its filter, or `loseAll` drops them. `tell(world, from, to, message)` hands a
// message straight to a replica, and `world.fire(id, timer)` expires one of its timers.

/** Decides requests one after another, each after a wait of `intervals` status intervals. */
function decide(world: PbftWorld, { requests, intervals }: { requests: number; intervals: number }): void {
  for (let left = requests; left > 0; left--) {
    propose(world, 'd', `request ${left}`)
    world.deliverAll(({ message }) => message.type === 'request')
    for (let passed = 0; passed < intervals; passed++) for (const id of world.ids) world.fire(id, 'status')
    world.deliverAll()
  }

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

test('a faulty member that keeps replacing its request at the backups does not make the primary appear slow', () => {
  const world = pbftWorld('abcd')
  const honest = ['a', 'b', 'c']

  // In each interval, d sends a newer request to the backups only. An honest request is decided in every tenth.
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

  // In each status interval, the faulty primary orders one request of its own, and sends the next.
  for (let sequence = 1; sequence <= 6; sequence++) {
    if (sequence === 3) propose(world, 'b', 'ignored')
    const view = 0
    const prePrepare = prePrepareOf(world, 'a', view, sequence, primaryRequest(sequence))
    for (const id of backups) tell(world, 'a', id, prePrepare, primaryRequest(sequence + 1))
    world.deliverAll(({ to }) => to !== 'a')
    for (const id of backups) world.fire(id, 'status')
  }

  // All six of a's requests were executed, and yet c's view-change timer is waiting for b's.
  expect(world.node('c').state).toMatchObject({ lastExecuted: { a: 6 }, awaited: { origin: 'b' } })
})
