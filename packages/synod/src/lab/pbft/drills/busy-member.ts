import type { NodeId, RandomState } from '../../../core/index.ts'
import { chance, pick, within, type AdminOperation, type Bottleneck } from '../../../simulator/index.ts'
import type { ClientOperation, Plan } from '../../../simulator/index.ts'
import type { RequestedChange } from '../administration.ts'
import type { PbftSettings } from '../settings.ts'
import { drawOmission } from './omissions.ts'

/** Each client has one operation in flight, so a member needs several to fill its pipeline. */
const clients = 8

/**
 * Makes the members distant, on narrow links, and gives one of them a steady stream of operations. That member then
 * pipelines its requests, and its links stay busy while the plan's other faults happen.
 */
export function withBusyMember(stream: RandomState, plan: Plan, drawOperation: (stream: RandomState) => unknown): Plan {
  const { nodes, duration } = plan
  const settings = plan.settings as PbftSettings
  const honest = nodes.filter((id) => settings.liars[id] === undefined)
  const node = pick(stream, honest)

  const operations: ClientOperation[] = [...plan.operations]
  const pauseMax = pick(stream, [30, 60])
  for (let at = 300, count = 0; at < duration; at += within(stream, 1, pauseMax), count++)
    operations.push({ at, client: `busy${count % clients}`, node, operation: drawOperation(stream) })

  const distant = withDistantMembers(stream, plan)
  const omissions = [drawOmission(stream, pick(stream, honest), within(stream, 500, duration))]
  return {
    ...distant,
    settings: { ...settings, omissions },
    operations: operations.toSorted((a, b) => a.at - b.at),
    errands: chance(stream, 0.6) ? [consentAt(within(stream, 600, 1500), nodes)] : [],
  }
}

/** Gives all links a long round trip, and the lowest bandwidth that Synod supports. */
export function withDistantMembers(stream: RandomState, plan: Plan): Plan {
  const { nodes, bottlenecks = [] } = plan
  const roundTrip = pick(stream, [20, 60, 120])
  const links = nodes.flatMap((node, i) =>
    nodes.slice(0, i).map((peer): Bottleneck => ({ type: 'link', between: [peer, node], roundTrip, megabits: 10 })),
  )
  return { ...plan, bottlenecks: [...bottlenecks.filter(({ type }) => type !== 'link'), ...links] }
}

/** Each member publishes its consent as metadata, which cannot be pipelined. The learner's machine never starts. */
function consentAt(at: number, nodes: readonly NodeId[]): AdminOperation {
  const operation: RequestedChange = { change: { type: 'addLearner', id: 'n1', contact: '{"v":1}' }, few: false }
  return { at, nodes, type: 'addLearner', newcomers: [{ id: 'n1', after: null }], operation }
}
