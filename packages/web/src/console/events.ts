import { reportedFaultModel } from 'synod/internal/assembly/names'
import type { Cluster, Moment } from './cluster.ts'

/** A line in the console's list of events. It happened `ago` milliseconds ago, at `time` by the member's clock. */
export interface ClusterEvent extends Pick<Moment, 'ago' | 'time'> {
  readonly text: string
  /** A problem is shown in red. */
  readonly isProblem: boolean
  /** An event about an alarm is also listed in the Alarms tab. */
  readonly isAlarm: boolean
}

type Change = Omit<ClusterEvent, 'ago' | 'time'>

/** A member keeps an hour of history. */
const keptMs = 3_600_000

/**
 * Derives the console's list of events, newest first. The member's history is a series of moments, each a state of the
 * cluster, and the events are the differences between consecutive ones.
 */
export function eventsOf({ history, self, engine }: Pick<Cluster, 'history' | 'self' | 'engine'>): ClusterEvent[] {
  const events = history.flatMap((moment, i) => {
    const { ago, time } = moment
    const before = history[i - 1]
    const changes = before === undefined ? startOf(self, moment) : changesBetween(before, moment, engine)
    return changes.map(({ text, isProblem, isAlarm }) => ({ ago, time, text, isProblem, isAlarm }))
  })
  return events.toReversed()
}

/** The first moment is the member's start, unless it is so old that earlier moments may have been discarded. */
function startOf(self: string, first: Moment): Change[] {
  return first.ago > keptMs ? [] : [notice(`${self} started`)]
}

function notice(text: string): Change {
  return { text, isProblem: false, isAlarm: false }
}

function problem(text: string): Change {
  return { text, isProblem: true, isAlarm: false }
}

function aboutAlarm(change: Change): Change {
  return { ...change, isAlarm: true }
}

function without(all: readonly string[], others: readonly string[]): string[] {
  return all.filter((name) => !others.includes(name))
}

function changesBetween(before: Moment, now: Moment, engine: string): Change[] {
  // The engine's own words, such as "primary" and "view" in PBFT for "leader" and "term".
  const { terms } = reportedFaultModel(engine)
  const joined = without(now.members, before.members)
  const removed = without(before.members, now.members)

  // `silent` lists the unreachable members. A member that has just joined or left is not also reported here.
  const lost = without(now.silent, [...before.silent, ...joined])
  const regained = without(before.silent, [...now.silent, ...removed])

  // A member also disappears from `unhealthy` when it becomes unreachable or is removed, but has then not recovered.
  const newProblems = Object.entries(now.unhealthy).filter(([name, reason]) => before.unhealthy[name] !== reason)
  const recovered = without(Object.keys(before.unhealthy), [...Object.keys(now.unhealthy), ...now.silent, ...removed])

  const quorum = now.hasQuorum ? notice('The quorum was restored') : problem('The quorum was lost')
  const leadership =
    now.leader === undefined
      ? problem(`No ${terms.leader}`)
      : notice(`${now.leader} became the ${terms.leader} in ${terms.term} ${now.term}`)

  return [
    ...joined.map((name) => notice(`${name} was added`)),
    ...removed.map((name) => notice(`${name} was removed`)),
    ...lost.map((name) => problem(`${name} became unreachable`)),
    ...regained.map((name) => notice(`${name} is reachable again`)),
    ...newProblems.map(([name, reason]) => problem(`${name} ${reason}`)),
    ...recovered.map((name) => notice(`${name} is healthy again`)),
    ...(now.hasQuorum === before.hasQuorum ? [] : [quorum]),
    ...(now.leader === before.leader && now.term === before.term ? [] : [leadership]),
    ...without(now.alarms, before.alarms).map((name) => aboutAlarm(problem(`The ${name} alarm was raised`))),
    ...without(before.alarms, now.alarms).map((name) => aboutAlarm(notice(`The ${name} alarm was cleared`))),
  ]
}
