import { reportedFaultModel } from 'synod/internal/assembly/names'
import type { Cluster, Moment } from './api.ts'

/** A line in the console's list of events. A problem is shown in red, and an alarm is also listed in the Alarms tab. */
export interface ClusterEvent extends Pick<Moment, 'ago' | 'time'> {
  readonly text: string
  readonly isProblem: boolean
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
    // The first moment is the member's start, unless the history has been trimmed.
    const started = ago > keptMs ? [] : [change(`${self} started`)]
    const found = before === undefined ? started : changesBetween(before, moment, engine)
    return found.map(({ text, isProblem, isAlarm }) => ({ ago, time, text, isProblem, isAlarm }))
  })
  return events.toReversed()
}

function change(text: string, isProblem = false, isAlarm = false): Change {
  return { text, isProblem, isAlarm }
}

function without(all: readonly string[], others: readonly string[]): string[] {
  return all.filter((name) => !others.includes(name))
}

function changesBetween(before: Moment, now: Moment, engine: string): Change[] {
  const { terms } = reportedFaultModel(engine)
  const joined = without(now.members, before.members)
  const removed = without(before.members, now.members)

  const leadership =
    now.leader === undefined
      ? change(`No ${terms.leader}`, /* isProblem */ true)
      : change(`${now.leader} became the ${terms.leader} in ${terms.term} ${now.term}`)
  const quorum = now.hasQuorum ? change('The quorum was restored') : change('The quorum was lost', true)
  const unhealthy = Object.entries(now.unhealthy).filter(([name, reason]) => before.unhealthy[name] !== reason)
  // `silent` lists the unreachable members. One that has left `unhealthy` for that list has not recovered.
  const recovered = without(Object.keys(before.unhealthy), [...Object.keys(now.unhealthy), ...now.silent, ...removed])

  return [
    ...joined.map((name) => change(`${name} was added`)),
    ...removed.map((name) => change(`${name} was removed`)),
    ...without(now.silent, [...before.silent, ...joined]).map((name) => change(`${name} became unreachable`, true)),
    ...without(before.silent, [...now.silent, ...removed]).map((name) => change(`${name} is reachable again`)),
    ...unhealthy.map(([name, reason]) => change(`${name} ${reason}`, true)),
    ...recovered.map((name) => change(`${name} is healthy again`)),
    ...(now.hasQuorum === before.hasQuorum ? [] : [quorum]),
    ...(now.leader === before.leader && now.term === before.term ? [] : [leadership]),
    ...without(now.alarms, before.alarms).map((name) =>
      change(`The ${name} alarm was raised`, /* isProblem */ true, /* isAlarm */ true),
    ),
    ...without(before.alarms, now.alarms).map((name) =>
      change(`The ${name} alarm was cleared`, /* isProblem */ false, /* isAlarm */ true),
    ),
  ]
}
