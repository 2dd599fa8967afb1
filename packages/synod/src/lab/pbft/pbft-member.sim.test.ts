import { expect, test } from 'vitest'
import { present, Unknown } from '../../core/index.ts'
import type { PbftState } from '../../protocols/pbft/index.ts'
import { tallyOperation } from '../../testing/tally-machine.ts'
import { TallyCluster } from '../../../test/fixtures/member/tally-cluster.ts'

// Goal: a member works with PBFT as it does with the other engines, and trusts no single peer.
// Method: four complete members on virtual machines, with f = 1. Their state machine is a list of numbers. `put(id, n)`
// appends one at a member and returns its position, `puts(from, to, at)` appends a range, and `read(id)` returns the
// list. `agree()` runs until all members have the same list, and returns whether they do.

const numbers = (from: number, to: number): number[] => Array.from({ length: to - from + 1 }, (_, i) => from + i)

test('every member accepts writes and reads', () => {
  const cluster = new TallyCluster({ engine: 'pbft' })
  cluster.startAll()

  for (const value of numbers(1, 40)) expect(cluster.put(cluster.members[value % 4] ?? 'a', value)).toBe(value)

  for (const id of cluster.members) expect(cluster.read(id)).toEqual(numbers(1, 40))
})

test("a primary's crash causes a view change, and loses no acknowledged write", () => {
  const cluster = new TallyCluster({ engine: 'pbft' })
  cluster.startAll()
  cluster.puts(1, 10, () => 'b')

  const primary = present(cluster.leader(), 'the cluster has a primary')
  cluster.kill(primary)
  cluster.puts(11, 20, () => (primary === 'b' ? 'c' : 'b'))
  expect(cluster.leader()).not.toBe(primary)

  cluster.start(primary)
  expect(cluster.put(primary, 21)).toBe(21)
  expect(cluster.agree()).toBe(true)
})

test('a simultaneous power failure of all members loses nothing', () => {
  const cluster = new TallyCluster({ engine: 'pbft' })
  cluster.startAll()

  for (const round of numbers(0, 4)) {
    cluster.puts(10 * round + 1, 10 * round + 10, () => 'c')
    for (const id of cluster.members) cluster.powerCut(id)
    for (const id of cluster.members) cluster.start(id)
  }

  expect(cluster.read('a')).toEqual(numbers(1, 50))
})

test('a member that was down for a long time gets a snapshot that its peers attest to', () => {
  const cluster = new TallyCluster({ engine: 'pbft' })
  cluster.startAll()
  cluster.puts(1, 5, () => 'b')
  cluster.kill('d')
  cluster.puts(6, 150, () => 'b')
  expect(cluster.member('b')?.status.compacted).toBeGreaterThan(10)

  cluster.start('d')
  expect(cluster.agree()).toBe(true)
  expect(cluster.read('d')).toEqual(numbers(1, 150))
  expect(cluster.logs.filter((line) => line.startsWith('d info installed a snapshot'))).not.toEqual([])
})

// The pitfalls are a numbered list of known mistakes in consensus implementations.
test('pitfall I29: a snapshot that only one peer offers is not fetched', () => {
  const cluster = new TallyCluster({ engine: 'pbft' })
  cluster.startAll()
  cluster.puts(1, 5, () => 'd')
  // Decisions are written after a short delay.
  cluster.run(100)
  cluster.kill('d')

  // From here on, b's state machine is corrupt.
  cluster.machines.get('b')?.operations.push(666)
  cluster.puts(6, 120, () => 'a')

  // A snapshot waits in `taken` until peers attest to it, which none does for b's corrupt one. Make b adopt it anyway:
  // b offers that snapshot from now on, and discards the log entries that it covers, up to the number `through`.
  const stateOfB = cluster.present('b').engine.state as PbftState
  const { snapshot, through } = present(stateOfB.taken.at(-1), 'b has written a snapshot')
  stateOfB.log.splice(0, through - stateOfB.compacted)
  Object.assign(stateOfB, { snapshot, compacted: through, taken: [] })

  // d can reach only b, and must stay where it is.
  cluster.partition(['d', 'b'], ['a', 'c'])
  cluster.start('d')
  cluster.run(5000)
  expect(cluster.machines.get('d')?.operations).toEqual(numbers(1, 5))

  cluster.heal()
  expect(cluster.read('d')).toEqual(numbers(1, 120))
})

test('pitfall I29: a snapshot that does not match its digest is discarded', () => {
  const cluster = new TallyCluster({ engine: 'pbft' })
  cluster.startAll()
  cluster.puts(1, 5, () => 'd')
  cluster.kill('d')
  // From here on, b's state machine is corrupt.
  cluster.machines.get('b')?.operations.push(666)
  cluster.puts(6, 120, () => 'a')
  cluster.run(100)

  // b has written a corrupt snapshot file at the same index as the honest members. Give b the description of a's
  // snapshot, so that it offers its own file under the digest that the honest members attest to.
  const honest = cluster.present('a').engine.state as PbftState
  const lying = cluster.present('b').engine.state as PbftState
  expect(lying.taken.at(-1)?.snapshot.id.index).toBe(honest.snapshot?.id.index)
  Object.assign(lying, { snapshot: honest.snapshot, compacted: honest.compacted, log: [...honest.log], taken: [] })

  // At first, only b's snapshot chunks get through. A frame's type is the first byte after its header.
  const frameHeaderBytes = 12
  const chunkFrameType = 8
  const isChunk = (frame: Uint8Array): boolean => frame[frameHeaderBytes] === chunkFrameType
  cluster.onFrame = (from, _, frame) => from === 'b' || !isChunk(frame)

  cluster.start('d')
  cluster.run(5000)
  cluster.onFrame = undefined

  expect(cluster.read('d')).toEqual(numbers(1, 120))
  expect(cluster.logs.filter((line) => line.includes('a fetched snapshot is damaged'))).not.toEqual([])
})

test('it takes two of four peers to convince a member that it was removed or has lost its disk', () => {
  const cluster = new TallyCluster({ engine: 'pbft' })
  cluster.startAll()
  expect(cluster.put('a', 1)).toBe(1)
  const refusal = { code: 'lost-disk', message: 'another disk' } as const
  // Tells a that this peer has refused its connection, because the peer knows a with another disk.
  const refusedBy = (id: string): void => cluster.act('a', () => cluster.present('a').refused(id, refusal))

  // One peer is not believed, however often it repeats its claim.
  for (let repeated = 0; repeated < 3; repeated++) refusedBy('b')
  expect(cluster.put('a', 2)).toBe(2)

  refusedBy('c')
  cluster.run(10)
  expect(cluster.node('a').halted?.code).toBe('lost-disk')
})

test('a signed command that times out is unknown, never rejected, and may be decided later', () => {
  const cluster = new TallyCluster({ engine: 'pbft' })
  cluster.startAll()
  // After this write, b's metadata is published, so b can sign the next command.
  expect(cluster.put('b', 1)).toBe(1)

  cluster.isolate('b')
  const timeout = 60_000
  expect(cluster.put('b', 7, timeout)).toBeInstanceOf(Unknown)

  cluster.heal()
  expect(cluster.run(20_000, () => cluster.machines.get('c')?.operations.includes(7) === true)).toBe(true)
})

test('an unacknowledged write is decided at most once, even if its member considered it lost', () => {
  const cluster = new TallyCluster({ engine: 'pbft' })
  cluster.startAll()
  const primary = present(cluster.leader(), 'the cluster has a primary')
  const backup = present(
    cluster.members.find((id) => id !== primary),
    'the cluster has a backup',
  )

  // The primary crashes halfway through 30 writes, which are submitted without waiting for responses.
  const answers: unknown[] = []
  for (const value of numbers(1, 30)) {
    cluster.present(backup).submit(tallyOperation(value), {
      applied: (position) => void answers.push(position),
      failed: (error) => void answers.push(error),
      readable: () => undefined,
    })
    cluster.run(2)
    if (value === 15) cluster.kill(primary)
  }

  cluster.run(20_000, () => answers.length === 30)
  cluster.start(primary)

  expect(cluster.agree()).toBe(true)
  expect(cluster.machines.get(backup)?.operations.toSorted((a, b) => a - b)).toEqual(numbers(1, 30))
})
