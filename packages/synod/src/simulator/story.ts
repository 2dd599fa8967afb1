import type { Milliseconds } from '../core/index.ts'
import { checkTitle } from './check.ts'
import {
  adminOperationText,
  bottleneckText,
  contestsText,
  deviationText,
  faultText,
  lastingFaultText,
  restoreText,
} from './plan/plan-text.ts'
import type { Plan } from './plan/plan.ts'
import { strikeText } from './plan/strike-text.ts'
import { simulate } from './run.ts'
import type { Subject } from './subject.ts'
import type { SimulatedNode } from './simulated-node.ts'
import { logText, valueText } from './value-text.ts'

/**
 * Runs a plan and returns its timeline: one line for each fault, operation and log message, and a last line with the
 * result. Nothing is left out, so it is best used on a shrunk plan.
 */
export function storyOf<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  plan: Plan,
): string[] {
  const describeAdmin = (operation: unknown): string =>
    subject.administration?.describe(operation) ?? valueText(operation)

  // Begin with what the plan lists. Its `strikes` are faults that events trigger, and `errands` are admin operations.
  const events: { readonly at: Milliseconds; readonly text: string }[] = [
    ...plan.faults.map((fault) => ({ at: fault.at, text: `fault: ${faultText(fault, plan.nodes)}` })),
    ...(plan.strikes ?? []).map((strike) => ({ at: strike.at, text: strikeText(strike) })),
    ...plan.errands.map((admin) => ({
      at: admin.at,
      text: `administrator ${adminOperationText(admin, describeAdmin)}`,
    })),
    ...plan.operations.map(({ at, client, node, operation }) => ({
      at,
      text: `${client} asks ${node}: ${valueText(operation)}`,
    })),
  ]

  // The run adds the nodes' log messages, and its result.
  const { violation, simulated: endTime } = simulate(subject, plan, {
    log: (at, id, _level, message, fields) => events.push({ at, text: `${id} ${logText(message, fields)}` }),
  })
  if (violation === undefined) events.push({ at: endTime, text: 'no violation' })
  else events.push({ at: violation.at, text: `"${checkTitle(violation.invariant)}" is violated: ${violation.message}` })

  // These parts of the plan have no time, so they are listed before the timeline.
  const conditions = [
    ...(plan.contests === undefined ? [] : [`first, ${contestsText(plan.contests)}`]),
    ...(plan.bottlenecks ?? []).map(bottleneckText),
    ...plan.deviations.map(deviationText),
    ...(plan.outage ?? []).map((fault) => `in the final outage, ${lastingFaultText(fault)}`),
    ...(plan.restores ?? []).map((restore) => `afterwards, ${restoreText(restore)}`),
  ]

  // Drop the planned events that the run did not reach. The sort is stable, so a planned event stays before the log
  // messages that it causes at the same time.
  const lines = events.filter(({ at }) => at <= endTime).toSorted((a, b) => a.at - b.at)
  return [...conditions, ...lines.map(({ at, text }) => `${at.toFixed(1).padStart(9)} ms  ${text}`)]
}
