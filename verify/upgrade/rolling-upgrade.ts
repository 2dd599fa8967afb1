import assert from 'node:assert/strict'
import { advance, until, type Cluster, type Member } from './member.ts'
import { snapshotEntries, type Programs } from './programs.ts'
import { Writers } from './writers.ts'

const snapshotInstalled = 'installed a snapshot'

interface Builds {
  readonly old: Programs
  readonly current: Programs
  /** Whether `old` has a finalization of its own. Its clusters have usually passed that before they are upgraded. */
  readonly oldFinalizes: boolean
}

/** Upgrades the members from the build `old` to `current` and back, one at a time, while clients write. */
export async function upgrade(
  cluster: Cluster,
  { old, current, oldFinalizes }: Builds,
  report: (step: string) => void,
): Promise<void> {
  const { members } = cluster
  const writers = new Writers(members)

  const check = async (step: string): Promise<void> => {
    for (const member of members) await writers.progressAt(member)
    await cluster.compare([...writers.acknowledged])
    report(`${step}; all members have the ${writers.acknowledged.length} acknowledged writes`)
  }

  // The members take a snapshot in each combination of releases. With PBFT, they have to agree on it.
  const checkSnapshots = async (step: string): Promise<void> => {
    await writers.underLoad(async () => advance(members, snapshotEntries))
    await check(step)
  }

  const stop = async (member: Member, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> =>
    writers.underLoad(async () => member.stop(signal))

  // A member that has just served a snapshot keeps its log for 30 seconds, so one attempt may not be enough.
  const restartFromSnapshot = async (member: Member, build: Programs): Promise<void> =>
    until(`${member.name} needs a snapshot`, async () => {
      await stop(member)
      const running = members.filter((other) => other !== member)
      await cluster.fillJournals?.(running)
      await writers.underLoad(async () => advance(running, 3 * snapshotEntries))
      await cluster.awaitSnapshots?.(running)

      const before = member.timesLogged(snapshotInstalled)
      await member.start(build)
      await writers.progressAt(member)
      return member.timesLogged(snapshotInstalled) > before
    })

  try {
    await Promise.all(members.map(async (member) => member.start(old)))
    if (oldFinalizes) await cluster.finalizeOld?.()
    await cluster.fill?.()
    await check('the old release runs')

    for (const member of members) {
      if (member === members[0]) {
        await restartFromSnapshot(member, current)
        await checkSnapshots(`${member.name} is upgraded, and has installed a snapshot of the old release`)
        continue
      }
      if (member === members.at(-1)) {
        await restartFromSnapshot(member, old)
        await check(`${member.name} runs the old release, and has installed a snapshot of this source`)
      }
      await stop(member)
      await member.start(current)
      await checkSnapshots(`${member.name} is upgraded`)
    }

    // Downgrade the members again, one at a time.
    for (const member of members) {
      // The old release must also recover a directory that this source has not closed.
      await stop(member, member === members[0] ? 'SIGKILL' : 'SIGTERM')
      await member.start(old)
      await check(`${member.name} is back on the old release`)
    }

    await writers.underLoad(async () => Promise.all(members.map(async (member) => member.stop('SIGKILL'))))
    await Promise.all(members.map(async (member) => member.start(current)))
    await check('all members were killed, and upgraded again')
    if (cluster.finalize !== undefined) {
      await cluster.finalize(old, current)
      await check('the upgrade is finalized, and the old release refuses the data')
    }

    for (const member of members) assert.equal(member.timesLogged('damaged frame'), 0, `${member.name} dropped frames`)
  } finally {
    await Promise.all([writers.stop(), ...members.map(async (member) => member.kill('SIGKILL'))])
  }
}
