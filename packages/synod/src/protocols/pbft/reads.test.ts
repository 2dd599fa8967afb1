import { expect, test } from 'vitest'
import { loseAll, pbftWorld, propose, tell, type PbftWorld } from '../../../test/fixtures/pbft/pbft-world.ts'
import { readIndexOf } from './reads.ts'

// Goal: a read sees every write that was acknowledged before it began, whatever one of the four replicas reports.
// Method: d has missed a request that the others have executed.
//
// `pbftWorld('abcd')` creates four replicas, of which a is the first primary. Their messages stay in flight until
// `deliverAll` delivers those that match its filter, or `loseAll` drops them. `tell(world, from, to, message)` hands a
// message straight to a replica, and `world.fire(id, timer)` expires one of its timers.
// `pbft.read(1)` starts a read with the ID 1. Once it may be served, it appears in `world.answered`.

/** All but d have executed one request. */
function aheadOfD(): PbftWorld {
  const world = pbftWorld('abcd')
  propose(world, 'a', 'x')
  world.deliverAll(({ to }) => to !== 'd')
  loseAll(world)
  return world
}

test('pitfall I17: a lagging replica serves a read only after executing what the others had committed', () => {
  const world = aheadOfD()

  world.ask('d', (pbft) => pbft.read(1))
  world.deliverAll()
  expect(world.answered).toEqual([])

  // d learns that it lags, and fetches the request.
  tell(world, 'a', 'd', { type: 'status', view: 0, changing: false, decided: 1, stable: 0 })
  world.fire('d', 'status')
  world.deliverAll()
  expect(world.answered).toEqual([{ by: 'd', id: 1, index: 1 }])
})

test('a replica with too few responses does not serve a read', () => {
  // Here d does not lag, so only the missing responses can hold up its read.
  const world = pbftWorld('abcd')

  world.ask('d', (pbft) => pbft.read(1))
  const unreachable = new Set(['a', 'b'])
  world.deliverAll(({ from, to }) => !unreachable.has(from) && !unreachable.has(to))
  expect(world.answered).toEqual([])

  world.deliverAll()
  expect(world.answered).toEqual([{ by: 'd', id: 1, index: 0 }])
})

test("an invented sequence number delays a read only until the reader's next request is executed", () => {
  const world = pbftWorld('abcd')
  world.ask('d', (pbft) => pbft.read(1))

  // The faulty a responds with a huge number, b responds truthfully, and c does not respond.
  tell(world, 'a', 'd', { type: 'tellCommitted', id: 1, sequence: 2 ** 40 })
  world.deliverAll(({ from, to }) => (from === 'b' && to === 'd') || (from === 'd' && to === 'b'))
  expect(world.answered).toEqual([])

  loseAll(world)
  propose(world, 'd', 'x')
  world.deliverAll()
  expect(world.answered).toEqual([{ by: 'd', id: 1, index: 1 }])
})

test('with all responses, f faulty replicas cannot choose the read index', () => {
  // Each response is the sequence number up to which one replica claims to have committed. The read index is the one up
  // to which the reader must execute. With four replicas, a decision has commits from three, of which at least two are
  // honest. So the second highest of four responses covers every decision, and the highest can be skipped.
  const four = { replicas: ['a', 'b', 'c', 'd'] }

  expect(readIndexOf(four, [7, 7, 7, 2 ** 40])).toBe(7)
  expect(readIndexOf(four, [7, 7, 6, 0])).toBe(7)
  // A missing response may be higher than all others, so none of three is skipped, and two are too few.
  expect(readIndexOf(four, [7, 6, 0])).toBe(7)
  expect(readIndexOf(four, [7, 7])).toBe(undefined)

  // With five replicas, a decision has commits from four, of which at least three are honest. So the read index is the
  // third highest of five responses, or the second highest of four.
  const five = { replicas: ['a', 'b', 'c', 'd', 'e'] }
  expect(readIndexOf(five, [7, 7, 7, 6, 0])).toBe(7)
  expect(readIndexOf(five, [9, 7, 6, 0])).toBe(7)
})
