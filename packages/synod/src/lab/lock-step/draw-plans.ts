// Draws the random settings and faults for a simulated run of a synchronous algorithm, such as Dolev-Strong. `faults`
// (f) is the number of faulty nodes that the algorithm is configured for, and `liars` are the Byzantine nodes. `pace`
// is the run's time scale.

import type { NodeId, RandomState } from '../../core/index.ts'
import { chance, pick, shuffled, within, type Fault, type Json, type Plan } from '../../simulator/index.ts'
import { bound, longestRun, pace, settingsOf, type LockStepDescription } from './lock-step-description.ts'

/** Most runs have the worst case: as many Byzantine nodes as f allows, including the sender. */
export function drawSettings<State, Message>(
  { faultsOf, attacks }: LockStepDescription<State, Message>,
  stream: RandomState,
  nodes: readonly NodeId[],
): Json {
  // It takes two honest nodes to disagree, so f usually leaves at least two. One run in ten draws any tolerated f.
  const tolerated = faultsOf(nodes.length)
  const highest = Math.max(0, Math.min(tolerated, nodes.length - 2))
  const usual = chance(stream, 0.6) ? highest : within(stream, Math.min(1, highest), highest)
  const faults = chance(stream, 0.1) ? within(stream, 0, tolerated) : usual

  const sender = pick(stream, nodes)
  const others = shuffled(stream, nodes).filter((id) => id !== sender)
  const candidates = chance(stream, 0.75) ? [sender, ...others] : others
  const liarCount = chance(stream, 0.7) ? faults : within(stream, 0, faults)
  const liars = candidates.slice(0, liarCount).toSorted()

  const strategies = ['random', ...Object.keys(attacks?.strategies ?? {})]
  const attack = attacks !== undefined && chance(stream, 0.3) ? attacks.strongest : pick(stream, strategies)
  return { sender, faults, liars, attack, ...bound, driftMax: pick(stream, [0, 0.001, 0.01]) }
}

/**
 * Returns the faults for a plan. During the rounds, they hit as many honest nodes as f allows besides the liars, and no
 * others, because more would void the guarantees. One run in ten keeps its original faults anyway, because each node
 * must follow its own rules even then.
 */
export function aimFaults<State, Message>(
  description: LockStepDescription<State, Message>,
  stream: RandomState,
  plan: Plan,
): readonly Fault[] {
  const settings = settingsOf(description, plan)
  const { sender, liars, faults } = settings
  const types = (['crash', 'stall'] as const).filter((type) => description.faults.includes(type))

  // The broadcast is expected to begin at the sender's first request after a quarter of `pace`. Earlier requests may be
  // rejected, because the nodes are still connecting.
  const beginning = plan.operations.find(({ node, at }) => node === sender && at > pace / 4)?.at
  if (beginning === undefined || types.length === 0 || chance(stream, 0.1)) return plan.faults

  const honest = shuffled(stream, plan.nodes).filter((id) => !liars.includes(id))
  const duringRounds = honest.slice(0, faults - liars.length).map((node): Fault => ({
    type: pick(stream, types),
    node,
    at: within(stream, Math.max(0, beginning - pace), beginning + (faults + 1) * pace),
    for: within(stream, pace / 10, 2 * pace),
  }))

  const afterwards = plan.faults.filter(({ at }) => at > beginning + longestRun(settings))
  return [...duringRounds, ...afterwards]
}
