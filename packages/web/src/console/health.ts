// Turns a member's report of the cluster into the headline and the advice of the console's banner.
//
// The report (`Cluster`) is the view of one member, `self`, which serves the page. These of its fields matter most:
// - `silent` lists the members that `self` cannot reach, and `unhealthy` gives the problem of each other unwell member.
// - `spare` is how many more voters may fail before writes stop. If it is negative, that many are missing from a
//   quorum.
// - `readsLocally` is true if `self` cannot serve linearizable reads.
// - `engine` is the consensus protocol. Each has its own `terms`: PBFT says "primary" and "view" for "leader" and
//   "term".

import { reportedFaultModel } from 'synod/internal/assembly/names'
import type { Alarm, Cluster, Moment } from './cluster.ts'
import { counted, size } from './format.ts'

/** The state of the cluster, as the banner, the tab's title and its icon show it. */
export interface Health {
  /** In an `outage`, this member cannot serve writes. A `warning` needs attention before that happens. */
  readonly level: 'ok' | 'warning' | 'outage'
  readonly headline: string
  readonly advice: string
}

/** What the banner says, apart from its color. */
type BannerText = Omit<Health, 'level'>

/** Joins names as in "a, b, and c". */
const englishList = new Intl.ListFormat('en')

/**
 * The cluster's current state: the last moment of its history. The history is never empty, so the fallback is unused.
 */
export function presentOf({ history }: Pick<Cluster, 'history'>): Moment {
  return (
    history.at(-1) ?? { ago: 0, time: 0, term: 0, members: [], silent: [], unhealthy: {}, hasQuorum: false, alarms: [] }
  )
}

function unreachableText(names: readonly string[]): string {
  return `${englishList.format(names)} ${names.length === 1 ? 'is' : 'are'} unreachable`
}

/** One sentence for the unreachable members, and one for each other member that is not healthy. */
function memberProblemsIn({ silent, unhealthy }: Moment): string[] {
  const others = Object.entries(unhealthy).map(([name, reason]) => `${name} ${reason}`)
  return silent.length === 0 ? others : [unreachableText(silent), ...others]
}

/** There are two alarms: CORRUPT, and NOSPACE, which a member raises when its store is full, or a user by hand. */
export function adviceFor({ name, isManual }: Alarm): BannerText {
  const headline = `The ${name} alarm is active: writes are refused`
  if (name === 'CORRUPT') {
    const compare = '"synod endpoint hashkv --cluster" shows whether a member has different data.'
    return { headline, advice: `${compare} Replace that member, then run "synod alarm disarm".` }
  }
  if (isManual) return { headline, advice: 'It was raised manually. Clear it with "synod alarm disarm".' }
  return {
    headline: 'The store is full: writes are refused',
    advice: 'Delete keys, then run "synod compaction" with the current revision. The alarm then clears by itself.',
  }
}

/** Describes the most serious problem, or says that all is well. */
export function healthOf(cluster: Cluster): Health {
  const outage = outageOf(cluster)
  if (outage !== undefined) return { level: 'outage', ...outage }

  const warning = warningOf(cluster)
  if (warning !== undefined) return { level: 'warning', ...warning }

  const { members, engine, self } = cluster
  if (members.length === 1)
    return { level: 'ok', headline: `${self} is healthy`, advice: 'A single member tolerates no failures.' }

  const leader = `${presentOf(cluster).leader} is the ${reportedFaultModel(engine).terms.leader}.`
  return {
    level: 'ok',
    headline: `All ${members.length} members are up`,
    advice: `${leader} ${toleranceText(cluster)}`,
  }
}

/** Describes what stops writes. Undefined if nothing does. */
function outageOf(cluster: Cluster): BannerText | undefined {
  const { self, spare, problem, engine, alarms, readsLocally } = cluster
  const { leader, silent } = presentOf(cluster)
  const { terms, isByzantine } = reportedFaultModel(engine)

  if (spare < 0) return missingQuorum(cluster)

  // Usually a member that knows no leader can serve neither writes nor linearizable reads. The exception is a PBFT
  // replica that has asked for a new view all alone. It knows no primary, but the others still order its requests. Its
  // reads keep working, so it only gets a warning.
  const isStuckWithoutLeader = leader === undefined && readsLocally
  const isLeaderUnreachable = leader !== undefined && silent.includes(leader)
  if (isStuckWithoutLeader || isLeaderUnreachable) {
    const change = isByzantine ? 'A view change' : 'An election'
    return {
      headline:
        leader === undefined ? `No ${terms.leader}: writes fail` : `The ${terms.leader}, ${leader}, is unreachable`,
      advice: `Enough members are up. ${change} usually takes a few seconds.`,
    }
  }

  if (problem !== undefined) return { headline: `${self} cannot serve requests`, advice: `The reason: ${problem}.` }

  // Either alarm stops writes. Corruption is the more serious one.
  const alarm = alarms.find(({ name }) => name === 'CORRUPT') ?? alarms[0]
  return alarm === undefined ? undefined : adviceFor(alarm)
}

function missingQuorum(cluster: Cluster): BannerText {
  const headline = 'No quorum: writes fail'
  const now = presentOf(cluster)
  const { silent } = now
  const missing = -cluster.spare

  // If fewer members are unreachable than are missing, restarting them would not be enough: some are up, but unhealthy.
  if (silent.length < missing)
    return {
      headline,
      advice: `${memberProblemsIn(now).join('. ')}. Fix these members, and keep the others running.`,
    }

  const { self } = cluster
  const pronoun = silent.length === 1 ? 'it' : 'them'
  const which = silent.length === missing ? pronoun : `${missing} of them`
  const advice = `${unreachableText(silent)} from ${self}. Restart ${which}, or check ${self}'s network.`

  // The advice has already named the unreachable members, so add only the problems of the others.
  const others = memberProblemsIn({ ...now, silent: [] }).map((reason) => `${reason}.`)
  return { headline, advice: [advice, ...others].join(' ') }
}

/** The share of the quota from which the console warns. */
const nearlyFull = 0.9

/** Describes the most serious problem that does not stop writes. Undefined if there is none. */
function warningOf(cluster: Cluster): BannerText | undefined {
  const { self, backups, sizeBytes, quotaBytes, engine } = cluster
  const { leader } = presentOf(cluster)
  const [headline, ...others] = memberProblemsIn(presentOf(cluster))

  if (headline !== undefined) {
    return {
      headline,
      advice: [...others.map((reason) => `${reason}.`), toleranceText(cluster), remedyText(cluster)].join(' '),
    }
  }

  // `outageOf` has found that requests still work without a known leader, so this is the lone PBFT replica.
  if (leader === undefined) {
    const { terms } = reportedFaultModel(engine)
    return {
      headline: `${self} is waiting for a new ${terms.term}`,
      advice: 'The other members still order its requests.',
    }
  }

  if (backups === 'failing' || backups === 'overdue')
    return { headline: `${self}'s backups are ${backups}`, advice: 'See Backups for details.' }

  if (sizeBytes < nearlyFull * quotaBytes) return undefined
  const advice = `${size(sizeBytes)} of ${size(quotaBytes)} are in use. Compact the history, or raise the quota.`
  return { headline: 'The store is nearly full', advice }
}

function remedyText(cluster: Cluster): string {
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
function toleranceText(cluster: Cluster): string {
  const { spare, engine, members } = cluster
  const { silent, unhealthy } = presentOf(cluster)
  const voters = members.filter(({ isLearner }) => !isLearner)
  const isDegraded = voters.some(({ name }) => silent.includes(name) || Object.hasOwn(unhealthy, name))
  if (spare === 0) return `Writes stop if ${isDegraded ? 'another' : 'a'} voter fails.`

  const fault = reportedFaultModel(engine).isByzantine ? 'faulty member' : 'failure'
  const faults = counted(spare, `${isDegraded ? 'more ' : ''}${fault}`)

  // During a rolling upgrade, members of an older release do not report their health, so `spare` may be too high.
  const unknown = voters.filter(({ condition }) => condition === 'unknown').map(({ name }) => name)
  if (unknown.length === 0) return `The cluster tolerates ${faults}.`
  return `The cluster tolerates at most ${faults}: the health of ${englishList.format(unknown)} is unknown until the upgrade is complete.`
}
