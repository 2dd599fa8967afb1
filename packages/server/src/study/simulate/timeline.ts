import {
  adminOperationText,
  bottleneckText,
  counted,
  deviationText,
  durationText,
  faultText,
  grouped,
  lastingFaultText,
  slowdownText,
  strikeText,
  valueText,
} from 'synod/internal/simulator'
import type { Bottleneck, Plan } from 'synod/internal/simulator'
import type { Protocol, TimelineEntry } from './protocols.ts'
import type { Result } from './tasks.ts'

/** Above this many events, client operations are counted instead of listed. */
const readable = 200
/** Above this many bottlenecks, only their ranges are shown. A random plan has one for every link. */
const listedBottlenecks = 12

/** The heading of a run: its nodes, network and disk speeds, and settings. */
export function headingText(
  plan: Pick<
    Plan,
    'nodes' | 'duration' | 'latency' | 'syncTime' | 'settings' | 'seed' | 'bottlenecks' | 'outage' | 'slowdown'
  >,
): string {
  const { nodes, duration, latency, syncTime, settings, seed, bottlenecks = [], outage = [], slowdown } = plan
  return [
    `${counted(nodes.length, 'node')} ${nodes.join(', ')}, ${grouped(duration)} ms, seed ${seed}`,
    `messages take ${durationText(latency)}; syncs take ${durationText(syncTime)}`,
    ...(bottlenecks.length > listedBottlenecks ? bottleneckRanges(bottlenecks) : bottlenecks.map(bottleneckText)),
    ...(settings === null ? [] : [`settings: ${valueText(settings)}`]),
    ...outage.map((fault) => `in the final outage, ${lastingFaultText(fault)}`),
    ...(slowdown === undefined ? [] : [`at the end, ${slowdownText(slowdown)}`]),
  ]
    .map((line) => `  ${line}\n`)
    .join('')
}

function bottleneckRanges(all: readonly Bottleneck[]): string[] {
  const links = all.filter((one) => one.type === 'link')
  const syncs = all.flatMap((one) => (one.type === 'sync' ? one.time : []))
  const steps = all.flatMap((one) => (one.type === 'apply' ? one.time : []))
  const delay = rangeText(links.map(({ roundTrip }) => roundTrip))
  const bandwidth = rangeText(links.map(({ megabits }) => megabits))
  return [
    ...(links.length === 0
      ? []
      : [`round trips take ${delay} ms longer on ${counted(links.length, 'link')} of ${bandwidth} Mbit/s`]),
    ...(syncs.length === 0 ? [] : [`syncs take ${rangeText(syncs)} ms longer on ${counted(syncs.length, 'disk')}`]),
    ...(steps.length === 0
      ? []
      : [`applying takes about ${rangeText(steps)} ms per step at ${counted(steps.length, 'node')}`]),
  ]
}

function rangeText(values: readonly number[]): string {
  const [min, max] = [Math.min(...values), Math.max(...values)]
  return min === max ? `${min}` : `${min} to ${max}`
}

/** Lists the plan's faults and operations in time order, one per line. */
export function eventsText(plan: Plan, protocol: Protocol): string {
  const { nodes, faults, strikes = [], errands, operations, deviations } = plan
  const asked = operations.map(({ at, client, node, operation }) => ({
    at,
    text: `${client} asks ${node}: ${protocol.describe(operation)}`,
  }))
  const tooMany = asked.length + faults.length + errands.length > readable
  const events = [
    ...faults.map((fault) => ({ at: fault.at, text: faultText(fault, nodes) })),
    ...strikes.map((strike) => ({ at: strike.at, text: strikeText(strike) })),
    ...errands.map((adminOperation) => ({
      at: adminOperation.at,
      text: `administrator ${adminOperationText(adminOperation, protocol.describeAdminOperation)}`,
    })),
    ...(tooMany ? [] : asked),
  ]
  const width = Math.max(0, ...events.map(({ at }) => grouped(at).length))
  const lines = events
    .toSorted((a, b) => a.at - b.at)
    .map(({ at, text }) => `  at ${grouped(at).padStart(width)} ms  ${text}`)
  if (tooMany) lines.push(`  and ${counted(asked.length, 'client operation')}`)
  return [...lines, ...deviations.map((deviation) => `  ${deviationText(deviation)}`)]
    .map((line) => `${line}\n`)
    .join('')
}

/** The full timeline: faults, client and admin requests with their responses, and the members' logs. */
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
  // The effects of a fault come after it.
  const lines = [...faults, ...errands, ...timeline].toSorted((a, b) => a.at - b.at)
  const width = Math.max(0, ...lines.map(({ at }) => grouped(at, 1).length))
  const whoWidth = Math.max(0, ...lines.map(({ who }) => who.length))
  const text = withoutRepetitions(lines).map(
    ({ at, who, text: said, times }) =>
      `  at ${grouped(at, 1).padStart(width)} ms  ${who.padEnd(whoWidth)}  ${said}${times === 1 ? '' : ` (${grouped(times)} times)`}\n`,
  )
  return [...text, ...plan.deviations.map((deviation) => `  ${deviationText(deviation)}\n`)].join('')
}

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
export function endingText({ violation, simulated, progress, plan }: Result): string {
  if (violation !== undefined) return violationText(violation)
  const core =
    progress === undefined
      ? plan.patience > 0
        ? 'too few nodes were left to check liveness'
        : 'liveness was not checked'
      : `the healed core (${progress.core.join(', ')}) made progress within ${grouped(Math.ceil(progress.took))} ms`
  return `No violation in ${grouped(Math.round(simulated))} ms; ${core}.`
}

/** The violation, and when it happened. */
export function violationText({ invariant, message, at, event }: NonNullable<Result['violation']>): string {
  return `Violated at ${grouped(at, 1)} ms (event ${grouped(event)}): ${invariant}\n  ${message.replaceAll('\n', '\n  ')}`
}
