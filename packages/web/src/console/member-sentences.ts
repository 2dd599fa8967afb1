import { reportedFaultModel } from 'synod/internal/assembly/names'
import { presentOf, type Cluster, type Moment } from './cluster.ts'
import { counted } from './format.ts'

// The sentences with which the console's banner names failed members, their remedy, and the remaining fault tolerance.
//
// In the cluster's present state, `silent` lists the unreachable members, and `unhealthy` gives the problem of each
// other unwell member. `spare` is how many more voters may fail before writes stop.

/** Joins names as in "a, b, and c". */
const englishList = new Intl.ListFormat('en')

export function unreachableText(names: readonly string[]): string {
  return `${englishList.format(names)} ${names.length === 1 ? 'is' : 'are'} unreachable`
}

/** One sentence for the unreachable members, and one for each other member that is not healthy. */
export function memberProblemsIn({ silent, unhealthy }: Moment): string[] {
  const others = Object.entries(unhealthy).map(([name, reason]) => `${name} ${reason}`)
  return silent.length === 0 ? others : [unreachableText(silent), ...others]
}

export function remedyText(cluster: Cluster): string {
  const { silent } = presentOf(cluster)
  if (silent.length === 0) return 'Keep the other members running.'

  // A member publishes its client URLs when it first joins, so a learner without any has never been started.
  const unreachable = cluster.members.filter(({ name }) => silent.includes(name))
  const areNew = unreachable.every(({ isLearner, clientUrls }) => isLearner && clientUrls.length === 0)
  return areNew
    ? `Start the new ${silent.length === 1 ? 'member' : 'members'}.`
    : `Restart or replace ${englishList.format(silent)}.`
}

/** Says how many more failures the cluster survives. */
export function toleranceText(cluster: Cluster): string {
  const { spare, engine, members } = cluster
  const { silent, unhealthy } = presentOf(cluster)
  const voters = members.filter(({ isLearner }) => !isLearner)
  const isDegraded = voters.some(({ name }) => silent.includes(name) || Object.hasOwn(unhealthy, name))
  if (spare === 0) return `Writes stop if ${isDegraded ? 'another' : 'a'} voter fails.`

  const fault = reportedFaultModel(engine).isByzantine ? 'faulty member' : 'failure'
  const faults = counted(spare, `${isDegraded ? 'more ' : ''}${fault}`)
  return `The cluster tolerates ${faults}.`
}
