import { afterEach, describe, expect, test, vi } from 'vitest'
import { ArchivedCluster, notesMachine } from '../../../test/fixtures/replicate/archived-cluster.ts'
import { overlay, present } from '../../core/index.ts'
import { ReplicatedMachine } from '../../machine/index.ts'
import { recorderOf } from '../../machine/runs/write-recorder.ts'
import { seal, unseal } from '../archive/envelope.ts'
import { decodeSnapshotHeader, encodeSnapshotHeader } from '../archive/objects.ts'
import type { Target } from '../archive/restore/points.ts'
import { replayArchive } from '../archive/restore/replay.ts'
import { verifyLineage, type Verification } from '../archive/restore/verify.ts'
import { replicaOf } from '../replicated.ts'

// Goal: after the members' library has changed, neither a peer nor a restore of the newest state replays earlier entries.
// Method: a simulated cluster restarts with a library that writes a third with more digits, as a newer SQLite does. The
// simulation fails if a member's replay differs from the command.

type Notes = typeof notesMachine

/** Returns `notesMachine` with a library that replays the writes of any third as `third`. */
function withLibrary(library: string, third: string): Notes {
  const open: Notes['open'] = (options) => {
    const storage = notesMachine.open(options)
    const recorder = present(recorderOf(storage), 'collections record their writes')
    const replay: typeof recorder.replay = (writes, inputs) => recorder.replay(writes.replace(/0\.3+/, third), inputs)
    return overlay(storage, { writeRecorder: overlay(recorder, { replay }) })
  }
  return overlay(notesMachine, { library, open })
}

const oldThird = '0.333'
const newThird = '0.33333'
const oldMachine = withLibrary('Digits 3', oldThird)
const newMachine = withLibrary('Digits 5', newThird)
/** Makes the state so large that the log of a test does not outgrow the archive's snapshot. */
const large = 'x'.repeat(50_000)

afterEach(() => {
  vi.restoreAllMocks()
})

/** Restarts these members together with the machine, and waits until they serve. */
async function restart({ replicas }: ArchivedCluster, members: readonly string[], machine: Notes): Promise<void> {
  for (const member of members) await replicas.replica(member).read()
  await Promise.all(members.map(async (member) => replicas.replica(member).close()))

  for (const member of members) replicas.deploy(member, machine)
  for (const member of members) await replicas.replica(member).read()
}

/** Restarts one member after another with the machine, with writes in between. */
async function rollOut(cluster: ArchivedCluster, machine: Notes): Promise<void> {
  for (const member of cluster.replicas.members) {
    await restart(cluster, [member], machine)
    await cluster.add(`after ${member}`)
  }
}

describe.each(['raft', 'multi-paxos'] as const)('the log with %s', (engine) => {
  function startCluster(): ArchivedCluster {
    return new ArchivedCluster({}, { engine, machine: oldMachine, archive: undefined })
  }

  /** Adds a member with the new library, and returns its first note. */
  async function firstNoteOfNewMember(cluster: ArchivedCluster): Promise<string | undefined> {
    const { replicas } = cluster
    await replicas.replica('a').addMember('d', 'd:7000', { votes: false })
    const id = present(replicas.idOfAdded('d'), 'the member was added')
    replicas.join(id, newMachine)
    await cluster.pass(3000)
    return firstNoteOn(cluster, id)
  }

  async function firstNoteOn({ replicas }: ArchivedCluster, member: string): Promise<string | undefined> {
    const state = (await replicas.replica(member).read()) as ReturnType<Notes['open']>['state']
    return state.notes.get(0)
  }

  test('a member that is added after a rolling update gets a snapshot, also from a later leader', async () => {
    const cluster = startCluster()

    await cluster.play(async () => {
      await cluster.add(oldThird)
      await rollOut(cluster, newMachine)
      await restart(cluster, ['a', 'b', 'c'], newMachine)

      expect(await firstNoteOfNewMember(cluster)).toBe(oldThird)
    })
  })

  test('a new member that is the first with the new library gets a snapshot', async () => {
    const cluster = startCluster()

    await cluster.play(async () => {
      await cluster.add(oldThird)

      expect(await firstNoteOfNewMember(cluster)).toBe(oldThird)
    })
  })

  test('a member that was down during the update gets a snapshot', async () => {
    const cluster = startCluster()

    await cluster.play(async () => {
      await cluster.replicas.replica('c').read()
      await cluster.replicas.replica('c').close()
      await cluster.add(oldThird, 'a')
      await restart(cluster, ['a', 'b'], newMachine)
      await cluster.pass(1000)

      cluster.replicas.deploy('c', newMachine)
      expect(await firstNoteOn(cluster, 'c')).toBe(oldThird)
    })
  })

  // This is what a crash before the snapshot leaves behind, and so does Synod 0.3.0.
  test('a change that is still in the log at a start is found there, even if a snapshot covers it', async () => {
    const cluster = startCluster()
    const ignoredRequests = vi.spyOn(ReplicatedMachine.prototype, 'requestSnapshot').mockReturnValue()

    await cluster.play(async () => {
      await cluster.add(oldThird)
      await rollOut(cluster, newMachine)
      await restart(cluster, ['a', 'b', 'c'], newMachine)
      ignoredRequests.mockRestore()
      await restart(cluster, ['a', 'b', 'c'], newMachine)

      expect(await firstNoteOfNewMember(cluster)).toBe(oldThird)
    })
  })
})

test('a member that has crashed stops if the new library changes a write, and names the previous one', async () => {
  const cluster = new ArchivedCluster({}, { members: ['a'], machine: oldMachine, archive: undefined })
  const { replicas } = cluster

  const scenario = cluster.play(async () => {
    await cluster.add(oldThird)
    replicas.deploy('a', newMachine)
    // The simulation must go on after the replay, which it takes for a fault.
    replicaOf(replicas.replica('a')).signals.replayDiffered.on(() => (replicas.fault = undefined))
    await cluster.pass(3000)
  })

  await expect(scenario).rejects.toThrow(/a has stopped: .* another result with Digits 5. This member had Digits 3/)
})

describe('the archive', () => {
  /** Archives a snapshot, and then a third. Returns a time at which that was the last note. */
  async function archiveOldThird(cluster: ArchivedCluster): Promise<number> {
    cluster.store.condition = 'down'
    await cluster.add(large)
    cluster.store.condition = 'working'
    await cluster.caughtUp()

    await cluster.add(oldThird)
    await cluster.pass(100)
    const time = cluster.replicas.timeOfDay
    await cluster.pass(100)
    await cluster.add('later')
    await cluster.caughtUp()
    return time
  }

  async function restoredThirds(cluster: ArchivedCluster, machine: Notes, target?: Target): Promise<string[]> {
    const options = { store: cluster.store.contents, machineFor: () => machine }
    const replayed = await replayArchive(cluster.survey, target, options)

    const { notes } = replayed.machine.state.storage.state as ReturnType<Notes['open']>['state']
    return Array.from(notes.range(), ([, text]) => text).filter((text) => text.startsWith('0.'))
  }

  async function verified(cluster: ArchivedCluster, machine: Notes): Promise<Verification> {
    return verifyLineage(cluster.survey, { store: cluster.store.contents, machineFor: () => machine })
  }

  /** Rewrites the snapshots as Synod 0.3.0 has written them. */
  function removeRecordedLibraries({ survey, store }: ArchivedCluster): void {
    const { objects } = store.contents
    for (const { key } of survey.listing.snapshots) {
      const { header, content } = unseal(key, present(objects.get(key), 'the snapshot is listed'))
      const earlierHeader = encodeSnapshotHeader({ ...decodeSnapshotHeader(header), libraries: undefined })
      objects.set(key, seal(key, earlierHeader, content))
    }
  }

  test.each([
    ['raft', ['a']],
    ['multi-paxos', ['a', 'b', 'c']],
  ] as const)('the newest state restores, and an earlier one names its library: %s, %j', async (engine, members) => {
    const cluster = new ArchivedCluster({}, { engine, members, machine: oldMachine })
    let time = 0

    await cluster.play(async () => {
      time = await archiveOldThird(cluster)
      await rollOut(cluster, newMachine)
      await cluster.add(newThird)
      await cluster.pass(5000)
    })

    const advice = 'This process has Digits 5. To replay that entry, use the simulator, which has Digits 3'
    expect(await restoredThirds(cluster, newMachine)).toEqual([oldThird, newThird])
    expect(await restoredThirds(cluster, oldMachine, { time })).toEqual([oldThird])
    await expect(restoredThirds(cluster, newMachine, { time })).rejects.toThrow(advice)
    expect(await verified(cluster, newMachine)).toEqual({
      problems: [],
      notReplayed: [expect.stringContaining(advice)],
      isEndNotReplayed: false,
    })
  })

  test('a replay that fails with the cluster’s own library is damage', async () => {
    const cluster = new ArchivedCluster({}, { members: ['a'], machine: oldMachine })

    await cluster.play(async () => void (await archiveOldThird(cluster)))

    const { problems } = await verified(cluster, withLibrary('Digits 3', newThird))
    expect(problems).toEqual([expect.stringContaining('cannot be replayed')])
  })

  test('the snapshot is uploaded after a crash, if the store was down during the update', async () => {
    const cluster = new ArchivedCluster({}, { members: ['a'], machine: oldMachine })
    const { replicas, store } = cluster

    await cluster.play(async () => {
      await archiveOldThird(cluster)
      await replicas.replica('a').close()

      // The log is uploaded, so there is no gap that would call for a snapshot.
      store.aroundChange = ({ key }, apply) => {
        if (key.includes('/snapshots/')) throw new Error('the store is down')
        apply()
      }
      replicas.deploy('a', newMachine)
      await cluster.add(newThird)
      await cluster.pass(5000)
      await restart(cluster, ['a'], newMachine)
      await cluster.pass(5000)

      replicas.crash('a')
      store.aroundChange = (_, apply) => apply()
      replicas.start('a')
      await cluster.pass(5000)
    })

    expect(cluster.survey.ranges).toHaveLength(1)
    expect(await restoredThirds(cluster, newMachine)).toEqual([oldThird, newThird])
  })

  test('an update that is undone before its snapshot is followed by one', async () => {
    const cluster = new ArchivedCluster({}, { members: ['a'], machine: oldMachine })
    const { store } = cluster

    await cluster.play(async () => {
      await archiveOldThird(cluster)
      await cluster.replicas.replica('a').close()
      store.aroundChange = ({ key }, apply) => {
        if (key.includes('/snapshots/')) throw new Error('the store is down')
        apply()
      }
      cluster.replicas.deploy('a', newMachine)
      await cluster.add(newThird)
      await cluster.replicas.replica('a').close()

      store.aroundChange = (_, apply) => apply()
      cluster.replicas.deploy('a', oldMachine)
      await cluster.pass(5000)
    })

    expect(cluster.survey.ranges).toHaveLength(1)
    expect(await restoredThirds(cluster, oldMachine)).toEqual([oldThird, newThird])
  })

  test('an archive of Synod 0.3.0 is not called damaged, and gets one snapshot', async () => {
    const cluster = new ArchivedCluster({}, { members: ['a'], machine: oldMachine })
    let snapshotsBefore = 0

    await cluster.play(async () => {
      await archiveOldThird(cluster)
      removeRecordedLibraries(cluster)
      snapshotsBefore = cluster.survey.listing.snapshots.length

      for (let restarts = 0; restarts < 2; restarts++) {
        await restart(cluster, ['a'], oldMachine)
        await cluster.pass(3000)
      }
    })

    expect(cluster.survey.listing.snapshots).toHaveLength(snapshotsBefore + 1)
    expect(await verified(cluster, newMachine)).toMatchObject({
      problems: [],
      notReplayed: [expect.stringContaining('Synod 0.3.0 did not record')],
    })
  })

  test('verification tells if the newest state needs another library', async () => {
    const cluster = new ArchivedCluster({}, { members: ['a'], machine: oldMachine })

    await cluster.play(async () => void (await archiveOldThird(cluster)))

    expect(await verified(cluster, newMachine)).toMatchObject({ problems: [], isEndNotReplayed: true })
  })
})
