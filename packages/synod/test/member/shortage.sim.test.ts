import { expect, test } from 'vitest'
import type { Failure } from '../../src/core/index.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// Goal: a shortage that may end, of disk space or file descriptors, never stops a running member.
//
// The simulated cluster replicates a list of numbers. `put(member, number, timeout?)` appends one, and returns its
// position or the failure. `puts(from, to)` appends a range of them at the leader. `run(ms, until)` returns whether
// `until` became true in that time.

test('a cluster without file descriptors rejects writes, still reads and votes, and recovers automatically', () => {
  const cluster = new TallyCluster()
  cluster.startAll()
  cluster.puts(1, 20)

  // Write until the journal needs a new file, which it cannot open.
  for (const id of cluster.members) cluster.node(id).disk.faults.noDescriptors = true
  let value = 20
  let outcome: number | Failure | undefined
  for (let i = 0; i < 2_000 && !(outcome instanceof Error); i++) {
    value++
    outcome = cluster.put(cluster.leader() ?? 'a', value, 3_000)
  }
  expect(outcome).toMatchObject({ name: 'Rejected', detail: { code: 'no-space' } })

  // Reads and elections need no new file.
  const leader = cluster.leader() ?? 'a'
  expect(cluster.read(leader)).toBeInstanceOf(Array)
  cluster.kill(leader)
  expect(cluster.run(10_000, () => cluster.leader() !== undefined)).toBe(true)

  for (const id of cluster.members) cluster.node(id).disk.faults.noDescriptors = false
  cluster.start(leader)
  cluster.run(20_000)

  expect(cluster.put(cluster.leader() ?? 'a', value + 1)).toBeTypeOf('number')
  for (const id of cluster.members) expect(cluster.node(id).halted).toBeUndefined()
  expect(cluster.logs).toContainEqual(expect.stringContaining('too many open files: rejecting writes'))
})

test.each([
  { lacks: 'space', faults: { capacity: 0 } },
  { lacks: 'a file descriptor', faults: { noDescriptors: true } },
])('a member that lacks $lacks records and accepts its peers later', ({ faults }) => {
  // The disks start without faults. Member a starts alone, and waits for its peers in the phase `joining`.
  const cluster = new TallyCluster({ disk: () => ({}) })
  cluster.start('a')
  expect(cluster.run(1_000, () => cluster.member('a')?.phase === 'joining')).toBe(true)

  // Member a must write the IDs of its peers' disks to its own disk before it accepts them. While it cannot, it waits.
  const { disk } = cluster.node('a')
  Object.assign(disk.faults, faults)
  for (const id of ['b', 'c']) cluster.start(id)
  cluster.run(3_000)
  expect(cluster.node('a').halted).toBeUndefined()
  expect(cluster.member('a')?.phase).toBe('joining')

  Object.assign(disk.faults, { capacity: undefined, noDescriptors: false })
  expect(cluster.run(10_000, () => cluster.member('a')?.phase === 'running')).toBe(true)
  expect(cluster.run(10_000, () => cluster.leader() !== undefined)).toBe(true)
})

// A first start writes the journal, and then the file with the member's identity. So depending on when it was
// interrupted, the next start finds neither, only the journal, or both.
test('a start that cannot open files reports that as the cause, wherever the first start was interrupted', () => {
  // Kill the first start after 0 to 5.5 ms, and so at each of its steps.
  for (let interruption = 0; interruption < 6; interruption += 0.5) {
    const cluster = new TallyCluster()
    cluster.start('a')
    cluster.run(interruption)
    cluster.kill('a')

    const node = cluster.node('a')
    node.disk.faults.noDescriptors = true
    cluster.start('a')
    cluster.run(100)
    expect(node.halted?.code, `interrupted after ${interruption} ms`).toBe('disk')

    // With descriptors, the same directory is usable: the member starts, and waits for its peers.
    node.disk.faults.noDescriptors = false
    cluster.start('a')
    cluster.run(100)
    expect(cluster.member('a')?.phase, `interrupted after ${interruption} ms`).toBe('joining')
  }
})
