import {
  adminOperationText,
  checkTitle,
  counted,
  deviationText,
  faultText,
  grouped,
  strikeText,
} from 'synod/internal/simulator'
import type { Plan } from 'synod/internal/simulator'
import type { Protocol } from './protocols.ts'
import { indented } from './run-heading.ts'
import type { TimelineEntry } from './timeline-recording.ts'
import type { Result } from './tasks.ts'

// Describes the events of one run of `synod simulate` for people, and how the run ended.
//
// The run's plan lists what is to happen. Besides `faults` and the clients' `operations`, a plan can have:
// - `errands`: admin operations, such as adding a member.
// - `strikes`: faults that are aimed at a moment, such as the end of an election.
// - `deviations`: single messages that are lost, late, duplicated or corrupted. They have no time, so they are listed last.

/** Above this many events, client operations are counted instead of listed. */
const listedEventsMax = 200

/** The short list of events: only what the plan prescribes, in time order, one per line. */
export function eventsText(plan: Plan, protocol: Protocol): string {
  const { nodes, faults, strikes = [], errands, operations, deviations } = plan
  const requests = operations.map(({ at, client, node, operation }) => ({
    at,
    text: `${client} asks ${node}: ${protocol.describe(operation)}`,
  }))
  const listsRequests = requests.length + faults.length + errands.length <= listedEventsMax

  const events = [
    ...faults.map((fault) => ({ at: fault.at, text: faultText(fault, nodes) })),
    ...strikes.map((strike) => ({ at: strike.at, text: strikeText(strike) })),
    ...errands.map((adminOperation) => ({
      at: adminOperation.at,
      text: `administrator ${adminOperationText(adminOperation, protocol.describeAdminOperation)}`,
    })),
    ...(listsRequests ? requests : []),
  ].toSorted((a, b) => a.at - b.at)

  const timeWidth = Math.max(0, ...events.map(({ at }) => grouped(at).length))
  const lines = events.map(({ at, text }) => `at ${grouped(at).padStart(timeWidth)} ms  ${text}`)
  if (!listsRequests) lines.push(`and ${counted(requests.length, 'client operation')}`)

  return indented([...lines, ...deviations.map((deviation) => deviationText(deviation))])
}

/** The long list of events: the plan's faults and admin requests, merged with the `timeline` that the run recorded. */
export function fullTimelineText({ plan, timeline }: Result, protocol: Protocol): string {
  const faults = plan.faults.map((fault): TimelineEntry => ({
    at: fault.at,
    who: 'fault',
    text: faultText(fault, plan.nodes),
  }))
  const errands = plan.errands.map((adminOperation): TimelineEntry => ({
    at: adminOperation.at,
    who: 'administrator',
    text: adminOperationText(adminOperation, protocol.describeAdminOperation),
  }))

  // The sort is stable, so a fault comes before its effects.
  const entries = [...faults, ...errands, ...timeline].toSorted((a, b) => a.at - b.at)
  const timeWidth = Math.max(0, ...entries.map(({ at }) => grouped(at, 1).length))
  const whoWidth = Math.max(0, ...entries.map(({ who }) => who.length))

  const lines = withoutRepetitions(entries).map(({ at, who, text, times }) => {
    const repetitions = times === 1 ? '' : ` (${grouped(times)} times)`
    return `at ${grouped(at, 1).padStart(timeWidth)} ms  ${who.padEnd(whoWidth)}  ${text}${repetitions}`
  })
  return indented([...lines, ...plan.deviations.map((deviation) => deviationText(deviation))])
}

/** Merges consecutive entries that differ only in their time. */
function withoutRepetitions(lines: readonly TimelineEntry[]): readonly (TimelineEntry & { readonly times: number })[] {
  const kept: (TimelineEntry & { times: number })[] = []
  for (const line of lines) {
    const last = kept.at(-1)
    if (last?.who === line.who && last.text === line.text) last.times++
    else kept.push({ ...line, times: 1 })
  }
  return kept
}

/** Summarizes the result of a run in one line. */
export function endingText(result: Result): string {
  if (result.violation !== undefined) return violationText(result.violation, result.thrownAt)
  return `No violation in ${grouped(Math.round(result.simulated))} ms; ${livenessText(result)}.`
}

/**
 * After the faults, the liveness check heals a quorum of the nodes (the core), which must make progress within
 * `plan.patience` milliseconds. `progress` is its result. There is none if too few nodes were left to form a core, or
 * if the check was turned off by a patience of 0.
 */
function livenessText({ progress, plan }: Result): string {
  if (progress !== undefined)
    return `the healed core (${progress.core.join(', ')}) made progress within ${grouped(Math.ceil(progress.took))} ms`

  return plan.patience > 0 ? 'too few nodes were left to check liveness' : 'liveness was not checked'
}

/** The violation, when it happened, and where in the user's code if it is an exception. */
export function violationText(
  { invariant, message, at, event }: NonNullable<Result['violation']>,
  thrownAt: readonly string[] = [],
): string {
  const title = `Violated at ${grouped(at, 1)} ms (event ${grouped(event)}): ${checkTitle(invariant)}`
  const details = [...message.split('\n'), ...thrownAt.map((frame) => `  at ${frame}`)]
  return [title, ...details].join('\n  ')
}
