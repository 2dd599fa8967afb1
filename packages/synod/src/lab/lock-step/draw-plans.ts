// Draws the random settings and faults for a simulated run of a synchronous broadcast algorithm, such as Dolev-Strong.
// One node, the sender, broadcasts a value in f + 1 rounds. The guarantees hold if at most f nodes are faulty. A node
// is faulty if it is Byzantine (a "liar"), or if it crashes or pauses during the rounds.
//
// `pace` is the run's time scale in milliseconds, and about the length of one round.
//
// The name `faults` has three meanings. In the settings, it is the number f. In the algorithm's description, it lists
// the types of faults that may be injected. In a plan, it lists the faults themselves.

import type { NodeId, RandomState } from '../../core/index.ts'
import { chance, pick, shuffled, within, type Fault, type Json, type Plan } from '../../simulator/index.ts'
import { defaultTiming, longestRun, pace, settingsOf, type LockStepDescription } from './lock-step-description.ts'

/** Draws a run's settings. Most runs get the worst case: f liars, one of which is the sender. */
export function drawSettings<State, Message>(
  { faultsOf, attacks }: LockStepDescription<State, Message>,
  stream: RandomState,
  nodes: readonly NodeId[],
): Json {
  const f = drawF(stream, nodes.length, faultsOf(nodes.length))

  const sender = pick(stream, nodes)
  const others = shuffled(stream, nodes).filter((id) => id !== sender)
  const possibleLiars = chance(stream, 0.75) ? [sender, ...others] : others
  const liarCount = chance(stream, 0.7) ? f : within(stream, 0, f)
  const liars = possibleLiars.slice(0, liarCount).toSorted()

  // The attack is the liars' strategy. Every algorithm has `random`, and some have coordinated ones too.
  const strategies = ['random', ...Object.keys(attacks?.strategies ?? {})]
  const attack = attacks !== undefined && chance(stream, 0.3) ? attacks.strongest : pick(stream, strategies)

  // `defaultTiming` supplies the default limit on a message's delay. `driftMax` limits the error in a clock's rate.
  return { sender, faults: f, liars, attack, ...defaultTiming, driftMax: pick(stream, [0, 0.001, 0.01]) }
}

/** Draws the f for which the algorithm is configured. `tolerated` is the highest that it supports at this size. */
function drawF(stream: RandomState, nodeCount: number, tolerated: number): number {
  // It takes two honest nodes to disagree, so a run is most useful if f leaves at least two.
  const highestUseful = Math.max(0, Math.min(tolerated, nodeCount - 2))
  // Most runs take that highest value. The others take one from 1 up to it, or 0 if it is 0.
  const useful = chance(stream, 0.6) ? highestUseful : within(stream, Math.min(1, highestUseful), highestUseful)

  // One run in ten takes any supported value instead.
  return chance(stream, 0.1) ? within(stream, 0, tolerated) : useful
}

/**
 * Returns the faults that replace those which the simulator has drawn for a plan.
 *
 * Random faults would often make more than f nodes faulty, and then there would be no guarantee to check. So the new
 * faults hit only as many honest nodes during the rounds as f has room for: with f = 3 and one liar, they hit two. One
 * run in ten keeps its original faults, because each node must follow its own rules even when the guarantees are void.
 */
export function aimFaults<State, Message>(
  description: LockStepDescription<State, Message>,
  stream: RandomState,
  plan: Plan,
): readonly Fault[] {
  const settings = settingsOf(description, plan)
  const { sender, liars, faults: f } = settings
  const { faults: allowedTypes } = description
  const types = (['crash', 'stall'] as const).filter((type) => allowedTypes.includes(type))

  // The broadcast is expected to begin at the sender's first request after a quarter of `pace`. Earlier requests may be
  // rejected, because the nodes are still connecting.
  const beginning = plan.operations.find(({ node, at }) => node === sender && at > pace / 4)?.at
  if (beginning === undefined || types.length === 0 || chance(stream, 0.1)) return plan.faults

  const honest = shuffled(stream, plan.nodes).filter((id) => !liars.includes(id))
  // Each fault begins shortly before the broadcast or during its f + 1 rounds, and lasts `for` a random time.
  const duringRounds = honest.slice(0, f - liars.length).map((node): Fault => ({
    type: pick(stream, types),
    node,
    at: within(stream, Math.max(0, beginning - pace), beginning + (f + 1) * pace),
    for: within(stream, pace / 10, 2 * pace),
  }))

  // The original faults are kept if they begin after the rounds have certainly ended.
  const afterwards = plan.faults.filter(({ at }) => at > beginning + longestRun(settings))
  return [...duringRounds, ...afterwards]
}
