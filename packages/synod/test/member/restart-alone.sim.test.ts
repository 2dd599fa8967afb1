import { describe, expect, test } from 'vitest'
import type { EngineName } from '../../src/assembly/names/index.ts'
import { crc32, present, seeded, type NodeId } from '../../src/core/index.ts'
import { salvageMember, type Salvaged } from '../../src/member/disk/salvage.ts'
import { VirtualDisk } from '../../src/simulator/index.ts'
import { TallyMachine, tallyOperation } from '../../src/testing/tally-machine.ts'
import { engineParts, TallyCluster } from '../fixtures/member/tally-cluster.ts'

// Goal: one member's disk is enough to get its data back, by a restart without peers or by reading the files offline.
// Method: members of each engine on virtual machines, of which only one comes back.
//
// The members of a `TallyCluster` replicate a list of numbers. `put(member, number, timeout?)` appends one, and returns
// its position or the failure. `puts(from, to)` appends a range of them, by default at the leader. `present(id)`
// returns a running member. `run(ms, until?)` advances the simulated time, and returns whether `until` became true.

const numbers = (count: number): number[] => Array.from({ length: count }, (_, i) => i + 1)
const nothing = (): void => undefined

/**
 * Reads a copy of a stopped member's files, and applies the log as far as it goes. `committed` has the values up to the
 * recorded commit index, and `all` includes the later ones.
 */
function salvage(
  cluster: TallyCluster,
  id: NodeId,
  engine: EngineName,
  parts = engineParts({ engine }),
): Salvaged & { committed: number[]; all: number[] } {
  const steps: (() => void)[] = []
  const disk = new VirtualDisk({
    random: seeded(1),
    alive: () => true,
    schedule: (_, step) => void steps.push(step),
    happened: nothing,
    fault: nothing,
  })
  for (const [name, { bytes }] of cluster.node(id).disk.files) disk.write(name, 0, bytes)

  const machine = new TallyMachine()
  const outcomes: (Salvaged | Error)[] = []
  salvageMember({ ...parts, disk, checksum: crc32, install: () => machine.install() }, (outcome) =>
    outcomes.push(outcome),
  )
  for (let step = steps.shift(); step !== undefined; step = steps.shift()) step()
  const salvaged = present(outcomes[0], 'the files are read')
  if (salvaged instanceof Error) throw salvaged

  let committed = [...machine.operations]
  for (const [i, command] of salvaged.commands.entries()) {
    const index = salvaged.snapshotIndex + 1 + i
    if (command !== undefined) machine.apply(index, command.bytes, undefined)
    if (index <= salvaged.decided) committed = [...machine.operations]
  }
  return { ...salvaged, committed, all: machine.operations }
}

describe.each(['raft', 'multi-paxos', 'pbft'] as const)('with %s', (engine) => {
  const withPuts = (count: number): TallyCluster => {
    const cluster = new TallyCluster({ engine })
    cluster.startAll()
    cluster.puts(1, count)
    return cluster
  }

  test.each([5, 70])('each member that restarts alone after a power loss has its %i committed writes', (count) => {
    const cluster = withPuts(count)
    cluster.run(500)
    for (const id of cluster.members) cluster.powerCut(id)

    for (const id of cluster.members) {
      cluster.start(id)
      cluster.run(1000)
      expect(cluster.machines.get(id)?.operations).toEqual(numbers(count))
      expect(cluster.present(id).replay.hasRestoredData).toBe(true)
      cluster.kill(id)
    }
  })

  test('a member that is stopped right after a write has that write when it restarts alone', () => {
    const cluster = withPuts(3)
    const [id = ''] = cluster.followers()
    cluster.put(id, 4)

    let isStopped = false
    cluster.act(id, () => cluster.present(id).stop(() => (isStopped = true)))
    expect(cluster.run(1000, () => isStopped)).toBe(true)

    for (const each of cluster.members) cluster.powerCut(each)
    cluster.start(id)
    cluster.run(1000)

    expect(cluster.machines.get(id)?.operations).toEqual(numbers(4))
  })

  test('a member that crashes under load knows nearly all commits', () => {
    const cluster = withPuts(15)
    const id = cluster.leader() ?? ''

    for (const each of cluster.members) cluster.kill(each)
    cluster.start(id)
    cluster.run(1000)

    // The crash came right after the last write, whose commit may not be recorded yet.
    expect(cluster.machines.get(id)?.operations.length).toBeGreaterThanOrEqual(14)
  })

  test('an uncommitted entry is not applied at a restart, and is salvaged as a later entry', () => {
    const cluster = withPuts(50)
    cluster.run(500)

    const id = cluster.leader() ?? ''
    cluster.isolate(id)
    const context = { applied: nothing, failed: nothing, readable: nothing }
    cluster.act(id, () => cluster.present(id).submit(tallyOperation(51), context))
    cluster.run(50)
    for (const each of cluster.members) cluster.kill(each)

    const salvaged = salvage(cluster, id, engine)
    expect(salvaged).toMatchObject({ committed: numbers(50), all: numbers(51), damage: [], omitted: 0 })
    expect(salvaged.snapshotIndex).toBeGreaterThan(0)

    cluster.start(id)
    cluster.run(1000)
    expect(cluster.machines.get(id)?.operations).toEqual(numbers(50))
  })

  test('a hole in the journal is reported, and the writes before it are salvaged', () => {
    const cluster = withPuts(8)
    cluster.run(500)
    cluster.kill('a')

    const { disk } = cluster.node('a')
    const journal = present(disk.files.get('journal-0000000001'), 'a journal').bytes
    // The fourth write is stored as its length and its value. Both are 4, and take four bytes each. The search begins
    // after the head of the journal's file.
    const headBytes = 4096
    const fourthWrite = Buffer.from(journal).indexOf(Buffer.of(4, 0, 0, 0, 4, 0, 0, 0, 0), headBytes)
    disk.corrupt('journal-0000000001', fourthWrite, 8)

    const { damage, all } = salvage(cluster, 'a', engine)
    expect(damage).toEqual(['the journal has lost records that were synced'])
    expect(all).toEqual(numbers(all.length))
    expect(all.length).toBeGreaterThanOrEqual(3)
    expect(all.length).toBeLessThan(8)
  })

  test('without a readable journal, the newest snapshot is salvaged', () => {
    const cluster = withPuts(50)
    cluster.run(500)
    cluster.kill('a')

    const { disk } = cluster.node('a')
    for (const [name, { bytes }] of disk.files) if (name.startsWith('journal-')) disk.corrupt(name, 0, bytes.length)

    const { damage, all } = salvage(cluster, 'a', engine)
    expect(damage).toEqual(['no segment of the journal has a readable head'])
    // The snapshot has the first numbers without a gap. How many depends on when it was taken.
    expect(all.length).toBeGreaterThan(20)
    expect(all).toEqual(numbers(all.length))
  })
})

test('a PBFT member that is under repair, but whose journal has no hole, is salvaged up to its last record', () => {
  const cluster = new TallyCluster({ engine: 'pbft' })
  cluster.startAll()
  cluster.puts(1, 3)
  cluster.run(500)

  cluster.isolate('a')
  const context = { applied: nothing, failed: nothing, readable: nothing }
  cluster.act('a', () => cluster.present('a').submit(tallyOperation(4), context))
  // The member stops as soon as the request is in its journal, so that no other record follows.
  cluster.run(50, () => salvage(cluster, 'a', 'pbft').all.includes(4))
  cluster.kill('a')

  // The salvage restores an engine from the journal. Make that engine report that it is under repair.
  const parts = engineParts({ engine: 'pbft' })
  const engine: typeof parts.engine = (env) =>
    Object.defineProperty(parts.engine(env), 'status', { value: { repairing: true } })

  expect(salvage(cluster, 'a', 'pbft', { ...parts, engine })).toMatchObject({
    all: numbers(4),
    damage: [expect.stringContaining('lost records')],
  })
})
