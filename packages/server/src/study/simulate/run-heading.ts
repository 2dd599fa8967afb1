import {
  bottleneckText,
  contestsText,
  counted,
  durationText,
  grouped,
  hasOnlyContests,
  lastingFaultText,
  restoreText,
  slowdownText,
  valueText,
} from 'synod/internal/simulator'
import type { Bottleneck, Plan } from 'synod/internal/simulator'

// Describes the setup of one run of `synod simulate`, from its plan. A plan's `bottlenecks` are links, disks and state
// machines that are slow for the whole run. The `outage` of a minority and the `slowdown` of all disks are extra phases
// at the end of the run, and so are the `restores` of separate clusters.

/** Above this many bottlenecks, only their ranges are shown. A random plan has one for every link. */
const listedBottlenecksMax = 12

/** The heading of a run: its nodes, network and disk speeds, and settings. Each line is indented. */
export function headingText(
  plan: Pick<
    Plan,
    | 'nodes'
    | 'duration'
    | 'latency'
    | 'syncTime'
    | 'settings'
    | 'seed'
    | 'bottlenecks'
    | 'outage'
    | 'slowdown'
    | 'restores'
    | 'contests'
  >,
): string {
  if (plan.contests !== undefined && hasOnlyContests(plan)) return indented([contestsText(plan.contests)])

  const { nodes, duration, latency, syncTime, settings, seed, bottlenecks = [], outage = [], slowdown } = plan
  const lines = [
    `${counted(nodes.length, 'node')} ${nodes.join(', ')}, ${grouped(duration)} ms, seed ${seed}`,
    `messages take ${durationText(latency)}; syncs take ${durationText(syncTime)}`,
    ...bottleneckLines(bottlenecks),
  ]
  if (settings !== null) lines.push(`settings: ${valueText(settings)}`)
  if (plan.contests !== undefined) lines.push(`first, ${contestsText(plan.contests)}`)
  for (const fault of outage) lines.push(`in the final outage, ${lastingFaultText(fault)}`)
  if (slowdown !== undefined) lines.push(`at the end, ${slowdownText(slowdown)}`)
  for (const restore of plan.restores ?? []) lines.push(`afterwards, ${restoreText(restore)}`)

  return indented(lines)
}

export function indented(lines: readonly string[]): string {
  return lines.map((line) => `  ${line}\n`).join('')
}

/** Describes the links, disks and state machines that are slow for the whole run. */
function bottleneckLines(bottlenecks: readonly Bottleneck[]): string[] {
  if (bottlenecks.length <= listedBottlenecksMax) return bottlenecks.map(bottleneckText)

  const links = bottlenecks.filter((bottleneck) => bottleneck.type === 'link')
  const syncTimes = bottlenecks.flatMap((bottleneck) => (bottleneck.type === 'sync' ? bottleneck.time : []))
  const applyTimes = bottlenecks.flatMap((bottleneck) => (bottleneck.type === 'apply' ? bottleneck.time : []))

  const lines: string[] = []
  if (links.length > 0) {
    const delay = rangeText(links.map(({ roundTrip }) => roundTrip))
    const bandwidth = rangeText(links.map(({ megabits }) => megabits))
    lines.push(`round trips take ${delay} ms longer on ${counted(links.length, 'link')} of ${bandwidth} Mbit/s`)
  }
  if (syncTimes.length > 0)
    lines.push(`syncs take ${rangeText(syncTimes)} ms longer on ${counted(syncTimes.length, 'disk')}`)
  if (applyTimes.length > 0)
    lines.push(`applying takes about ${rangeText(applyTimes)} ms per step at ${counted(applyTimes.length, 'node')}`)
  return lines
}

function rangeText(values: readonly number[]): string {
  const min = Math.min(...values)
  const max = Math.max(...values)
  return min === max ? `${min}` : `${min} to ${max}`
}
