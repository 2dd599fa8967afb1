import assert from 'node:assert/strict'
import type { Build } from '../released/builds.ts'
import { until, type Cluster, type Member } from './member.ts'
import { Writers } from './writers.ts'

const installed = 'installed a snapshot'

/** Upgrades the members from the build `old` to `current`, one at a time, while clients write. */
export async function upgrade(
  cluster: Cluster,
  old: Build,
  current: Build,
  report: (step: string) => void,
): Promise<void> {
  const { members } = cluster
  const writers = new Writers(members)
  const check = async (step: string): Promise<void> => {
    for (const member of members) await writers.progressAt(member)
    await cluster.compare([...writers.acknowledged])
    report(`${step}; all members have the ${writers.acknowledged.length} acknowledged writes`)
  }
  // A member that has just served a snapshot keeps its log for 30 seconds, so one attempt may not be enough.
  const restartFromSnapshot = async (member: Member, build: Build): Promise<void> =>
    until(`${member.name} needs a snapshot`, async () => {
      await member.stop('SIGTERM')
      await cluster.outrun(members.filter((other) => other !== member))
      const before = member.timesLogged(installed)
      await member.start(build)
      await writers.progressAt(member)
      return member.timesLogged(installed) > before
    })

  try {
    await Promise.all(members.map(async (member) => member.start(old)))
    await cluster.fill?.()
    await check('the last release runs')
    for (const member of members) {
      if (member === members[0]) {
        await restartFromSnapshot(member, current)
        await check(`${member.name} is upgraded, and has installed a snapshot of the last release`)
        continue
      }
      if (member === members.at(-1)) {
        await restartFromSnapshot(member, old)
        await check(`${member.name} runs the last release, and has installed a snapshot of this source`)
      }
      await member.stop('SIGTERM')
      await member.start(current)
      await check(`${member.name} is upgraded`)
    }
    await Promise.all(members.map(async (member) => member.stop('SIGKILL')))
    await Promise.all(members.map(async (member) => member.start(current)))
    await check('all members were killed and restarted')
    for (const member of members.slice(0, 1)) {
      await member.stop('SIGTERM')
      await member.start(old)
      await check(`${member.name} is back on the last release`)
    }
    for (const member of members) assert.equal(member.timesLogged('damaged frame'), 0, `${member.name} dropped frames`)
  } finally {
    await Promise.all([writers.stop(), ...members.map(async (member) => member.kill('SIGKILL'))])
  }
}
