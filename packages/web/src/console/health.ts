// Turns a member's report of the cluster into the headline and the advice of the console's banner.
//
// The report (`Cluster`) is the view of one member, `self`, which serves the page. These of its fields matter most:
// - `history` is a list of moments, and `presentOf` returns the latest. A moment has the `leader`, the members that
//   `self` cannot reach (`silent`), and the problem of each member that is reachable but `unhealthy`.
// - `spare` is how many more voters may fail before writes stop. If it is negative, that many are missing from a
//   quorum.
// - `readsLocally` is true if `self` cannot serve linearizable reads.
// - `engine` is the consensus protocol. Each has its own `terms`: PBFT says "primary" and "view" for "leader" and
//   "term".

import { reportedFaultModel } from 'synod/internal/assembly/names'
import { presentOf, type Alarm, type Cluster } from './cluster.ts'
import { size } from './format.ts'
import { memberProblemsIn, remedyText, toleranceText, unreachableText } from './member-sentences.ts'

/** The state of the cluster, as the banner, the tab's title and its icon show it. */
export interface Health {
  /** In an `outage`, this member cannot serve writes. A `warning` needs attention before that happens. */
  readonly level: 'ok' | 'warning' | 'outage'
  readonly headline: string
  readonly advice: string
}

/** What the banner says, apart from its color. */
type BannerText = Omit<Health, 'level'>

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

/**
 * Whether this member is a PBFT replica that has asked for a new view all alone. It knows no primary, but the others
 * still order its requests, so its linearizable reads keep working. Any other member without a leader is stuck.
 */
function isAloneInViewChange(cluster: Cluster): boolean {
  return presentOf(cluster).leader === undefined && !cluster.readsLocally
}

/** Describes what stops writes. Undefined if nothing does. */
function outageOf(cluster: Cluster): BannerText | undefined {
  const { self, spare, problem, alarms } = cluster
  const { leader, silent } = presentOf(cluster)

  if (spare < 0) return missingQuorum(cluster)

  const hasReachableLeader = leader !== undefined && !silent.includes(leader)
  if (!hasReachableLeader && !isAloneInViewChange(cluster)) return missingLeader(cluster)

  // `problem` says why this member cannot apply new entries.
  if (problem !== undefined) return { headline: `${self} cannot serve requests`, advice: `The reason: ${problem}.` }

  // Either alarm stops writes. Corruption is the more serious one.
  const alarm = alarms.find(({ name }) => name === 'CORRUPT') ?? alarms[0]
  return alarm === undefined ? undefined : adviceFor(alarm)
}

function missingLeader(cluster: Cluster): BannerText {
  const { leader } = presentOf(cluster)
  const { terms, isByzantine } = reportedFaultModel(cluster.engine)
  const change = isByzantine ? 'A view change' : 'An election'
  return {
    headline:
      leader === undefined ? `No ${terms.leader}: writes fail` : `The ${terms.leader}, ${leader}, is unreachable`,
    advice: `Enough members are up. ${change} usually takes a few seconds.`,
  }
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

  // The first sentence about unreachable or unhealthy members becomes the headline. The advice has the other sentences,
  // and then says how many more failures the cluster survives, and what the operator should do.
  const [headline, ...others] = memberProblemsIn(presentOf(cluster))
  if (headline !== undefined) {
    return {
      headline,
      advice: [...others.map((reason) => `${reason}.`), toleranceText(cluster), remedyText(cluster)].join(' '),
    }
  }

  if (isAloneInViewChange(cluster)) {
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
