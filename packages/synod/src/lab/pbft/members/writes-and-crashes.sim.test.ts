import { expect, test } from 'vitest'
import { present, Unknown } from '../../../core/index.ts'
import { tallyOperation } from '../../../testing/tally-machine.ts'
import { numbersFromTo } from '../../../../test/fixtures/member/tally-cluster.ts'
import { startPbftCluster } from '../../../../test/fixtures/pbft/pbft-members.ts'

// Goal: with PBFT, members serve writes and reads, lose no acknowledged write, and apply none twice. Method: four
// complete members on virtual machines, whose state machine is a list of numbers. `put(id, n)` appends one at a member
// and returns its position, `putsAt(id, from, to)` appends a range, and `read(id)` returns the list.

test('every member accepts writes and reads', () => {
  const cluster = startPbftCluster()

  // The members take turns.
  for (const value of numbersFromTo(1, 40)) {
    const id = present(cluster.members[value % cluster.members.length], 'the index is in range')
    expect(cluster.put(id, value)).toBe(value)
  }

  for (const id of cluster.members) expect(cluster.read(id)).toEqual(numbersFromTo(1, 40))
})

test("a primary's crash causes a view change, and loses no acknowledged write", () => {
  const cluster = startPbftCluster()
  cluster.putsAt('b', 1, 10)

  const primary = present(cluster.leader(), 'the cluster has a primary')
  cluster.kill(primary)
  const survivor = primary === 'b' ? 'c' : 'b'
  cluster.putsAt(survivor, 11, 20)
  expect(cluster.leader()).not.toBe(primary)

  cluster.start(primary)
  expect(cluster.put(primary, 21)).toBe(21)
  expect(cluster.runUntilAgreed()).toBe(true)
})

test('a simultaneous power failure of all members loses nothing', () => {
  const cluster = startPbftCluster()

  // The power fails after every ten puts.
  for (const lastPut of [10, 20, 30, 40, 50]) {
    cluster.putsAt('c', lastPut - 9, lastPut)
    for (const id of cluster.members) cluster.powerCut(id)
    for (const id of cluster.members) cluster.start(id)
  }

  expect(cluster.read('a')).toEqual(numbersFromTo(1, 50))
})

test('a signed command that times out is unknown, never rejected, and may be decided later', () => {
  const cluster = startPbftCluster()
  // After this write, b's metadata is published, so b can sign the next command.
  expect(cluster.put('b', 1)).toBe(1)

  // b signs the number 7, but cannot reach anyone.
  cluster.isolate('b')
  const timeout = 60_000
  expect(cluster.put('b', 7, timeout)).toBeInstanceOf(Unknown)

  cluster.heal()
  expect(cluster.run(20_000, () => cluster.machines.get('c')?.operations.includes(7) === true)).toBe(true)
})

test('an unacknowledged write is decided at most once, even if its member considered it lost', () => {
  const cluster = startPbftCluster()
  const primary = present(cluster.leader(), 'the cluster has a primary')
  const backup = present(
    cluster.members.find((id) => id !== primary),
    'the cluster has a backup',
  )

  // The primary crashes halfway through 30 writes, which are submitted without waiting for responses.
  const outcomes: unknown[] = []
  for (const value of numbersFromTo(1, 30)) {
    cluster.runningMember(backup).submit(tallyOperation(value), {
      applied: (position) => void outcomes.push(position),
      failed: (error) => void outcomes.push(error),
      readable: () => undefined,
    })
    cluster.run(2)
    if (value === 15) cluster.kill(primary)
  }

  cluster.run(20_000, () => outcomes.length === 30)
  cluster.start(primary)

  expect(cluster.runUntilAgreed()).toBe(true)
  expect(cluster.machines.get(backup)?.operations.toSorted((a, b) => a - b)).toEqual(numbersFromTo(1, 30))
})
