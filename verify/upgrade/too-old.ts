import assert from 'node:assert/strict'
import { until } from './caller.ts'
import type { Cluster, Upgraded } from './member.ts'
import { Writers } from './writers.ts'

const refusal = 'runs a release of Synod before 0.5.0'

/** Checks that this source refuses the members of a release that is too old, and that the step which it names works. */
export async function checkRefusal(
  cluster: Cluster,
  { old, current }: Pick<Upgraded, 'old' | 'current'>,
  report: Upgraded['report'],
): Promise<void> {
  const { members } = cluster
  const [upgraded, remaining] = members
  assert.ok(upgraded !== undefined && remaining !== undefined)

  const writers = new Writers()
  for (const member of members) writers.add(member)

  try {
    await Promise.all(members.map(async (member) => member.start(old)))
    await cluster.fill?.()
    for (const member of members) await writers.progressAt(member)

    // Without peers, the upgraded member may never get as far as serving. Then it does so in the next step.
    await upgraded.stop('SIGTERM')
    const started = upgraded.start(current)
    const refused = until(`${upgraded.name} refuses its peers`, () => upgraded.timesLogged(refusal) > 0)
    await Promise.race([refused, started.then(async () => refused)])
    await writers.progressAt(remaining)
    report(`${upgraded.name} refuses the old members, which continue without it`)

    const others = members.filter((member) => member !== upgraded)
    await Promise.all(others.map(async (member) => member.stop('SIGTERM')))
    await Promise.all([started, ...others.map(async (member) => member.start(current))])
    for (const member of members) await writers.progressAt(member)
    await cluster.compare([...writers.acknowledged])
    report(`all members run this source, and have the ${writers.acknowledged.length} acknowledged writes`)
  } finally {
    await Promise.all([writers.stop(), ...members.map(async (member) => member.kill('SIGKILL'))])
  }
}
