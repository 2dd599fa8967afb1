import { overlay, type Milliseconds, type NodeId } from '../../core/index.ts'
import {
  proofOfStakeCodec,
  proofOfStakeInvariants,
  type Durable,
  type Message,
  type ProofOfStakeOptions,
  type ProofOfStakeState,
} from '../../protocols/proof-of-stake/index.ts'
import type { Json, Participant, ParticipantNode, Subject } from '../../simulator/index.ts'
import { liarsOf } from '../chains/chain-description.ts'
import { chainSubject } from '../chains/chain-subject.ts'
import { leapOf, noDistantVote } from './far-clocks.ts'
import { ForgingValidator, SurroundingValidator } from './forging-validator.ts'
import { LyingValidator } from './lying-validator.ts'
import { startOperator } from './operator.ts'
import { durableFirst } from './durable-first.ts'
import { hasLeakedAll, haveSplit, supermajorityOf } from './progress.ts'
import { ruleChecks } from './rule-checks.ts'
import { drawSettings, farOffMax, optionsOf, settingsOf } from './settings.ts'
import { SimulatedValidator } from './simulated-validator.ts'
import { excusedConflicts, situations } from './situations.ts'

// Describes proof of stake to the simulator: how to create validators, what to check, and when a run may end.
//
// A "subject" is a system under test, and a "plan" is the script of one run, with its faults and settings. "Liars" are
// Byzantine validators, and "situations" are coverage goals: states that at least some runs should reach. The "stage"
// is what the simulator provides for one run, such as its machines and its clock.

type Node = ParticipantNode<ProofOfStakeState>
type StakeSubject = Subject<Participant<SimulatedValidator, Message, Durable>, Node>

/** The class of the Byzantine validators, for each attack that a plan can name. */
const attackers = { equivocate: LyingValidator, forge: ForgingValidator, surround: SurroundingValidator }

interface HonestNodeHooks {
  /** Is called with each honest node that starts. */
  readonly addChecks: (node: SimulatedValidator) => void
  /** Returns how far a node's time of day is ahead. */
  readonly clockError: (id: NodeId) => Milliseconds
}

/** For example, a, b, c rotated by 1 is b, c, a. */
function rotated(ids: readonly NodeId[], by: number): NodeId[] {
  const first = by % Math.max(1, ids.length)
  return [...ids.slice(first), ...ids.slice(0, first)]
}

/** Builds the basic system under test. */
function validatorSubject({ addChecks, clockError }: HonestNodeHooks): StakeSubject {
  return chainSubject({
    name: 'proof-of-stake',
    make: (env, nodes, options: ProofOfStakeOptions, settings) => {
      const { attack = 'equivocate' } = settingsOf(settings)
      if (liarsOf(settings).includes(env.self)) return new attackers[attack](env, nodes, options)

      const date = (): Milliseconds => env.date() + clockError(env.self)
      const node = new SimulatedValidator(overlay(env, { date }), nodes, options)
      addChecks(node)
      return node
    },
    codec: proofOfStakeCodec,
    // A run draws its number of nodes from this list, so a repeated number is more likely.
    sizes: [1, 2, 3, 3, 4, 4, 4, 4, 5, 5, 6],
    options: optionsOf,
    ownRules: ['slotsPerEpoch', 'leakQuotient'],
    settings: drawSettings,
    invariants: proofOfStakeInvariants,
    situations,
    liars: liarsOf,
    // How many nodes may have clocks that are wrong by hours.
    farOffMax,
  })
}

/** The system under test for `synod simulate proof-of-stake`. */
export const proofOfStakeSubject: StakeSubject = {
  // The simulator first generates a plan from these fields, and then calls `play` to create the run for that plan. The
  // checks and the clock errors depend on the plan, so `validatorSubject` is called twice: here with hooks that do
  // nothing, and in `play` with the real ones.
  ...validatorSubject({ addChecks: () => undefined, clockError: () => 0 }),
  play(plan, stage) {
    const settings = plan.settings as Json
    const options = optionsOf(settings, plan.nodes)
    // In a "leap", some nodes' clocks jump far ahead together, and soon return.
    const clockError = (id: NodeId): Milliseconds => leapOf(id, plan, options, stage.now())
    const run = validatorSubject({ addChecks: ruleChecks(options, stage), clockError }).play(plan, stage)
    const statesOf = (ids: readonly NodeId[]): ProofOfStakeState[] => ids.flatMap((id) => run.node(id)?.state ?? [])

    // A node that has been away for more than `absenceMax` epochs needs an operator to give it a checkpoint. The
    // operator looks for such nodes once in two block intervals.
    if (settingsOf(settings).proofOfStake.absenceMax !== undefined) startOperator(stage, 2 * options.blockInterval)

    // `Object.assign` overwrites `run.settled`, so keep the original, which the new one calls.
    const hasCoreProgressed = run.settled.bind(run)
    return Object.assign(run, {
      // The two extra invariants: votes and blocks are stored before they are sent, and a wrong clock causes no vote
      // for the distant future.
      invariants: [...run.invariants, durableFirst(liarsOf(settings)), noDistantVote(settings, options, stage.now)],
      situations: [...situations, ...excusedConflicts(options)],
      // Chooses the "core": the nodes that must make progress once the faults have ended.
      core: (candidates: readonly NodeId[]) => {
        const honest = candidates.filter((id) => run.takesPart(id) && !liarsOf(settings).includes(id))
        // Take the first nodes that hold two thirds of the stake. Rotating gives different seeds different cores.
        return supermajorityOf(rotated(honest, plan.seed), statesOf(plan.nodes), options)
      },
      // Whether the run may end: the core has made progress, or progress has become impossible.
      settled: (core: readonly NodeId[]) => {
        const states = statesOf(core)
        // Progress is impossible if nodes have finalized conflicting blocks, or if the penalty for not voting (the
        // "leak") has used up all stake. Whether such a conflict is a bug is for the safety invariant to decide.
        const isHopeless = haveSplit(statesOf(plan.nodes)) || states.some((state) => hasLeakedAll(state, options))
        return isHopeless || hasCoreProgressed(core)
      },
    })
  },
}
