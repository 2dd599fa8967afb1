import type { Milliseconds, NodeId, RandomState } from '../../../core/index.ts'
import { between, chance, pick, shuffled, within, type Fault, type Plan } from '../../../simulator/index.ts'
import { frailNodesOf } from '../../../simulator/plan/strikes.ts'
import type { PbftSettings } from '../settings.ts'
import { drawOmission, drawOmissionOfProofs, type Omission } from './omissions.ts'

// The faults of a drill that set one member back while the others go on. They begin at the membership changes, if the
// plan has any, so that the changes are made with as many members missing as the cluster tolerates.

/** Adds periods in which a member is away, misses some messages, or has a slow disk. */
export function withSetbacks(stream: RandomState, plan: Plan): Plan {
  const { nodes, errands, duration } = plan
  const settings = plan.settings as PbftSettings
  const honest = nodes.filter((id) => settings.liars[id] === undefined)
  const laggard = pick(stream, honest)
  const drawTime = (): Milliseconds =>
    errands.length > 0 ? pick(stream, errands).at - within(stream, 0, 100) : within(stream, 300, duration - 1000)

  const faults: Fault[] = []
  const omissions: Omission[] = []
  for (let count = within(stream, 1, 3); count > 0; count--) {
    const period = { at: drawTime(), for: within(stream, 50, pick(stream, [300, 2000])) }
    faults.push(drawAbsence(stream, laggard, nodes, period))
    if (chance(stream, 0.6)) omissions.push(drawOmission(stream, laggard, period.at + period.for))
  }

  for (let count = within(stream, 0, 3); count > 0; count--)
    omissions.push(drawOmission(stream, pick(stream, honest), drawTime()))
  for (const { at, newcomers } of errands) {
    for (const { id } of newcomers) if (chance(stream, 0.4)) omissions.push(drawOmissionOfProofs(stream, id, at))
  }

  // A slow disk makes a member's snapshots overlap, and lets its messages run ahead of its records.
  if (chance(stream, 0.4)) {
    const period = { at: drawTime(), for: Math.round(duration / 2) }
    faults.push({ type: 'slowDisk', node: pick(stream, honest), ...period, syncTime: pick(stream, [20, 60, 150]) })
  }

  const allFaults = [...plan.faults, ...faults].toSorted((a, b) => a.at - b.at)
  return { ...plan, faults: allFaults, settings: { ...settings, omissions } }
}

function drawAbsence(
  stream: RandomState,
  node: NodeId,
  nodes: readonly NodeId[],
  period: { readonly at: Milliseconds; readonly for: Milliseconds },
): Fault {
  if (chance(stream, 0.5)) return { type: 'crash', node, ...period }

  const links = nodes.flatMap((id) => (id === node ? [] : [`${id}>${node}`, `${node}>${id}`]))
  return { type: 'partition', shape: 'isolated', links, ...period }
}

/** In half of the plans, one member loses the end of its journal, and is repaired while the other faults go on. */
export function withDamage(stream: RandomState, plan: Plan): Plan {
  const frail = frailNodeOf(stream, plan)
  if (frail === undefined || !chance(stream, 0.5)) return plan

  const at = Math.round(plan.duration * between(stream, 0.2, 0.9))
  const strike = { at, for: plan.duration, frail, steps: [{ type: 'truncation', syncs: 3, for: 20 }] } as const
  return { ...plan, strikes: [...(plan.strikes ?? []), strike] }
}

/** Returns the one node whose disk may be damaged. It must never lose power too, so there may be none. */
function frailNodeOf(stream: RandomState, plan: Plan): NodeId | undefined {
  const losesPower = (id: NodeId): boolean =>
    plan.faults.some((fault) => {
      if (fault.type === 'blackout') return !fault.except.includes(id)
      return fault.type === 'powerCut' && fault.node === id
    })
  return frailNodesOf(plan)[0] ?? shuffled(stream, plan.nodes).find((id) => !losesPower(id))
}
