import { describe, expect, test } from 'vitest'
import { faultModels, type EngineName } from '../../src/assembly/names/index.ts'
import { crc32, present, seeded, type NodeId } from '../../src/core/index.ts'
import { salvageMember, type Salvaged } from '../../src/member/disk/salvage.ts'
import { chooseSurvivor, survivorOf, type SurvivorChoice } from '../../src/member/disk/survivors.ts'
import { VirtualDisk } from '../../src/simulator/index.ts'
import { TallyMachine } from '../../src/testing/tally-machine.ts'
import { engineParts, numbersFromTo, TallyCluster } from '../fixtures/member/tally-cluster.ts'
import { VolumeCluster } from '../fixtures/member/volume-cluster.ts'

// To _salvage_ a member is to read its data from its files, without starting it. That recovers as much as the files
// allow, and reports any damage.
//
// The simulated cluster replicates a list of numbers. `startPut(member, number)` submits one without waiting.
// `puts(from, to)` appends a range of them at the leader.

/** Starts a cluster, and appends the numbers from 1 to `writes`. */
function startWithWrites(engine: EngineName, writes: number): TallyCluster {
  const cluster = new TallyCluster({ engine })
  cluster.startAll()
  cluster.puts(1, writes)
  return cluster
}

/** Copies a member's files to a disk of their own. Its asynchronous operations complete only in `finishOperations`. */
function copyDisk(cluster: TallyCluster, id: NodeId): { disk: VirtualDisk; finishOperations: () => void } {
  const steps: (() => void)[] = []
  const disk = new VirtualDisk({
    random: seeded(1),
    alive: () => true,
    schedule: (_, step) => void steps.push(step),
    happened: () => undefined,
    fault: () => undefined,
  })
  for (const [name, { bytes }] of cluster.node(id).disk.files) disk.write(name, 0, bytes)

  const finishOperations = (): void => {
    while (steps.length > 0) steps.shift()?.()
  }
  return { disk, finishOperations }
}

/**
 * Reads a copy of a stopped member's files, and applies the log as far as it goes. `committed` has the values up to the
 * recorded commit index (`decided`), and `all` includes the later ones. `parts` supplies the engine and its codec.
 */
function salvage(
  cluster: TallyCluster,
  id: NodeId,
  engine: EngineName,
  parts = engineParts({ engine }),
): Salvaged & { committed: number[]; all: number[] } {
  const { disk, finishOperations } = copyDisk(cluster, id)

  // `salvageMember` loads the snapshot into the machine, and returns the commands that follow it in the log.
  const machine = new TallyMachine()
  const outcomes: (Salvaged | Error)[] = []
  salvageMember({ ...parts, disk, checksum: crc32, install: () => machine.install() }, (outcome) =>
    outcomes.push(outcome),
  )
  finishOperations()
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

function chooseAmong(cluster: TallyCluster, ids: readonly NodeId[], engine: EngineName): SurvivorChoice | Error {
  const candidates = ids.map((self) => {
    const identity = { cluster: 'one', self, diskId: self, protocol: engine }
    return { path: self, survivor: survivorOf(identity, faultModels[engine], salvage(cluster, self, engine)) }
  })
  return chooseSurvivor(candidates)
}

describe.each(['raft', 'multi-paxos', 'pbft'] as const)('with %s', (engine) => {
  test('an uncommitted entry is not applied at a restart, and is salvaged as a later entry', () => {
    const cluster = startWithWrites(engine, 50)
    cluster.run(500)

    // The isolated leader stores the number 51, but cannot commit it. `act` runs a call as an event of that member.
    const id = cluster.leader() ?? ''
    cluster.isolate(id)
    cluster.act(id, () => void cluster.startPut(id, 51))
    cluster.run(50)
    for (const each of cluster.members) cluster.kill(each)

    const salvaged = salvage(cluster, id, engine)
    expect(salvaged).toMatchObject({
      committed: numbersFromTo(1, 50),
      all: numbersFromTo(1, 51),
      damage: [],
      omitted: 0,
    })
    // The first numbers came from a snapshot, and only the later ones from the log.
    expect(salvaged.snapshotIndex).toBeGreaterThan(0)

    cluster.start(id)
    cluster.run(1000)
    expect(cluster.machines.get(id)?.operations).toEqual(numbersFromTo(1, 50))
  })

  test('a hole in the journal is reported, and the writes before it are salvaged', () => {
    const cluster = startWithWrites(engine, 8)
    cluster.run(500)
    cluster.kill('a')

    const { disk } = cluster.node('a')
    const journal = present(disk.files.get('journal-0000000001'), 'a journal').bytes
    // Damage the fourth write. It is stored as its length and its value, which are both 4, and take four bytes each.
    // Search for those and the zero byte that follows, after the head of the journal's file.
    const headBytes = 4096
    const fourthWrite = [4, 0, 0, 0, 4, 0, 0, 0]
    const offset = Buffer.from(journal).indexOf(Buffer.of(...fourthWrite, 0), headBytes)
    disk.corrupt('journal-0000000001', offset, fourthWrite.length)

    const { damage, all } = salvage(cluster, 'a', engine)
    expect(damage).toEqual(['the journal has lost records that were synced'])
    expect(all).toEqual(numbersFromTo(1, all.length))
    expect(all.length).toBeGreaterThanOrEqual(3)
    expect(all.length).toBeLessThan(8)
  })

  test('without a readable journal, the newest snapshot is salvaged', () => {
    const cluster = startWithWrites(engine, 50)
    cluster.run(500)
    cluster.kill('a')

    const { disk } = cluster.node('a')
    for (const [name, { bytes }] of disk.files) if (name.startsWith('journal-')) disk.corrupt(name, 0, bytes.length)

    const { damage, all } = salvage(cluster, 'a', engine)
    expect(damage).toEqual(['no segment of the journal has a readable head'])
    // The snapshot has the first numbers without a gap. How many depends on when it was taken.
    expect(all.length).toBeGreaterThan(20)
    expect(all).toEqual(numbersFromTo(1, all.length))
  })
})

test.each(['raft', 'multi-paxos'] as const)('with %s, a deposed leader with a longer log is not chosen', (engine) => {
  const cluster = startWithWrites(engine, 3)
  cluster.run(500)

  // The isolated leader logs ten numbers, while the others elect a leader and commit one.
  const deposed = present(cluster.leader(), 'there is a leader')
  cluster.isolate(deposed)
  for (const number of numbersFromTo(101, 110)) {
    cluster.act(deposed, () => void cluster.startPut(deposed, number))
    cluster.run(10)
  }
  cluster.kill(deposed)
  cluster.run(5000)
  cluster.puts(4, 4)
  const other = present(cluster.leader(), 'there is a new leader')
  cluster.kill(other)

  expect(salvage(cluster, deposed, engine).all.length).toBeGreaterThan(4)
  expect(salvage(cluster, other, engine).all).toEqual([1, 2, 3, 4])
  expect(chooseAmong(cluster, [deposed, other], engine)).toMatchObject({
    chosen: other,
    reason: expect.stringContaining('latest term'),
    warnings: [],
  })
})

test.each([
  { engine: 'raft', writes: 2 },
  { engine: 'raft', writes: 100 },
  { engine: 'multi-paxos', writes: 2 },
  { engine: 'multi-paxos', writes: 100 },
] as const)('with $engine, no survivor is chosen after a fork of $writes writes', ({ engine, writes }) => {
  const cluster = new VolumeCluster({ engine, snapshotEntries: 30, keepEntries: 3 })
  cluster.startAll()
  cluster.copyVolumes(['a', 'b'], { apartMs: 100 })
  cluster.puts(101, 102)
  cluster.run(500)

  // a and b go on from their copies, and never meet c.
  cluster.restoreVolumes()
  cluster.start('a')
  cluster.start('b')
  cluster.run(2000)
  cluster.puts(301, 300 + writes)
  cluster.run(500)
  for (const id of cluster.members) cluster.kill(id)

  expect(chooseAmong(cluster, ['a', 'b'], engine)).toHaveProperty('chosen')
  expect(chooseAmong(cluster, ['a', 'c'], engine)).toHaveProperty('message', expect.stringContaining('has forked'))
})

// A member is under repair while it fetches lost records from its peers. The salvage of such a PBFT member stops at the
// journal's first hole. If there is no hole, it must not cut anything off.
test('a PBFT member that is under repair, but whose journal has no hole, is salvaged up to its last record', () => {
  const cluster = startWithWrites('pbft', 3)
  cluster.run(500)

  cluster.isolate('a')
  cluster.act('a', () => void cluster.startPut('a', 4))
  // The member stops as soon as the request is in its journal, so that no other record follows.
  cluster.run(50, () => salvage(cluster, 'a', 'pbft').all.includes(4))
  cluster.kill('a')

  // The salvage restores an engine from the journal. Make that engine report that it is under repair.
  const parts = engineParts({ engine: 'pbft' })
  const engine: typeof parts.engine = (env) =>
    Object.defineProperty(parts.engine(env), 'status', { value: { repairing: true } })

  expect(salvage(cluster, 'a', 'pbft', { ...parts, engine })).toMatchObject({
    all: numbersFromTo(1, 4),
    damage: [expect.stringContaining('lost records')],
  })
})
