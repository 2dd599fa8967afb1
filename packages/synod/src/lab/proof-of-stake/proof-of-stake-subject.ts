// Describes proof of stake to the simulator. Its safety is "accountable": two nodes may finalize conflicting blocks,
// but only for one of two reasons. Either enough validators have cast conflicting votes, for which they can be slashed
// (lose their stake). Or enough stake has "leaked": the protocol slowly takes it from validators that seem absent.
//
// In a node's state, `applied` is its chain up to the head, and `decided` lists the final blocks.

import { overlay, type Milliseconds, type NodeId } from '../../core/index.ts'
import {
  branchIn,
  epochOf,
  isExplained,
  proofOfStakeCodec,
  proofOfStakeInvariants,
  watchConflicts,
  type Conflict,
  type Durable,
  type Message,
  type ProofOfStakeOptions,
  type ProofOfStakeState,
} from '../../protocols/proof-of-stake/index.ts'
import type { Json, Participant, ParticipantNode, Situation, Subject } from '../../simulator/index.ts'
import { chainSubject, liarsOf } from '../chains/chain-subject.ts'
import { paymentInBlock, punishedBlocks, reorganization } from '../chains/situations.ts'
import { whenever } from '../simulation/situations.ts'
import { leapOf, noDistantVote } from './far-clocks.ts'
import { ForgingValidator, LyingValidator, SurroundingValidator } from './lying-validator.ts'
import { startOperator } from './operator.ts'
import { durableFirst, ruleChecks } from './rule-checks.ts'
import { drawSettings, farOffMax, optionsOf, settingsOf } from './settings.ts'
import { SimulatedValidator } from './simulated-validator.ts'

type Node = ParticipantNode<ProofOfStakeState>
type StakeSubject = Subject<Participant<SimulatedValidator, Message, Durable>, Node>

/** The class of the Byzantine validators, for each attack that a plan can name. */
const attackers = { equivocate: LyingValidator, forge: ForgingValidator, surround: SurroundingValidator }

function headOf({ tree, applied }: ProofOfStakeState): ProofOfStakeState['tree']['entries'][string] | undefined {
  return tree.entries[applied.at(-1)?.id ?? '']
}

/** The coverage goals: situations that a series of runs must reach at least once. */
const situations: readonly Situation<Node>[] = [
  reorganization,
  whenever('no finality for four epochs', ({ state }) => {
    const head = headOf(state)
    // Stake leaks at the end of an epoch that is more than four epochs past the finalized one. So the leak has begun
    // once the current epoch, whose checkpoint is `checkpoints[1]`, is more than five past it.
    return head !== undefined && head.checkpoints[1].epoch - head.finalized.epoch > 5
  }),
  paymentInBlock,
  // A block's `proofs` are pairs of conflicting votes, for which the voter is slashed.
  whenever('a validator lost its stake by its votes', ({ state }) => (headOf(state)?.block.proofs.length ?? 0) > 0),
  punishedBlocks,
  whenever('a node needs a trusted checkpoint', ({ state }) => state.awaitsCheckpoint),
]

/** Two more coverage goals, one for each reason for which a conflict between final blocks can be excused. */
function excusedConflicts(options: ProofOfStakeOptions): readonly Situation<Node>[] {
  const excuse = (name: string, applies: (conflict: Conflict) => boolean): Situation<Node> => ({
    name,
    watch: () => {
      const conflictsOf = watchConflicts(options)
      return (node) => conflictsOf(node).some(applies)
    },
  })

  // The validators' guilt is enough if the conflict would be explained even without any leaked stake.
  const isDueToGuilt = (conflict: Conflict): boolean => isExplained({ ...conflict, leaked: 0 })

  return [
    excuse('a conflict is excused by slashable stake', isDueToGuilt),
    excuse('a conflict is excused by the leak', (conflict) => isExplained(conflict) && !isDueToGuilt(conflict)),
  ]
}

/** Whether two nodes have decided different blocks. No rule can bring them together again. */
function haveSplit(states: readonly ProofOfStakeState[]): boolean {
  // A block's ID depends on its ancestors, so it is enough to compare the last block of the shorter list.
  const disagrees = ({ decided }: ProofOfStakeState, longer: ProofOfStakeState): boolean =>
    decided.length <= longer.decided.length && longer.decided[decided.length - 1] !== decided.at(-1)
  return states.some((state) => states.some((other) => disagrees(state, other)))
}

/**
 * Whether all stake has leaked away, so that nobody may produce a block any more. That takes more than `leakQuotient`
 * epochs without finality, which is tested first because it is cheaper.
 */
function hasLeakedAll(state: ProofOfStakeState, options: ProofOfStakeOptions): boolean {
  const head = headOf(state)
  const epoch = epochOf(state.slot, options)
  if (head === undefined || epoch - head.finalized.epoch <= options.leakQuotient) return false

  const { stakes } = branchIn(epoch, head, head.block.id, options)
  return Object.values(stakes).every((stake) => stake === 0)
}

/**
 * Builds the basic system under test. `addChecks` is called with each honest node that starts, and `clockError` returns
 * how far that node's time of day is ahead.
 */
function validatorSubject(
  addChecks: (node: SimulatedValidator) => void,
  clockError: (id: NodeId) => Milliseconds,
): StakeSubject {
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
    settings: drawSettings,
    invariants: proofOfStakeInvariants,
    situations,
    liars: liarsOf,
    farOffMax,
  })
}

/** The system under test for `synod simulate proof-of-stake`. */
export const proofOfStakeSubject: StakeSubject = {
  // The simulator uses a subject twice: first to generate a plan, and then to create the run for that plan (`play`).
  // The checks and the clock errors depend on the plan. So these fields, which generate plans, are built without them,
  // and `play` builds a second subject with them.
  ...validatorSubject(
    () => undefined,
    () => 0,
  ),
  play(plan, stage) {
    const settings = plan.settings as Json
    const options = optionsOf(settings, plan.nodes)
    const clockError = (id: NodeId): Milliseconds => leapOf(id, plan, options, stage.now())
    const run = validatorSubject(ruleChecks(options, stage), clockError).play(plan, stage)
    const statesOf = (ids: readonly NodeId[]): ProofOfStakeState[] => ids.flatMap((id) => run.node(id)?.state ?? [])

    // A node that has been away for more than `absenceMax` epochs needs an operator to give it a checkpoint.
    if (settingsOf(settings).proofOfStake.absenceMax !== undefined) startOperator(stage, 2 * options.blockInterval)

    // Extend the run in place. The new `settled` calls the original one.
    const hasCoreProgressed = run.settled.bind(run)
    return Object.assign(run, {
      invariants: [...run.invariants, durableFirst(liarsOf(settings)), noDistantVote(settings, options, stage.now)],
      situations: [...situations, ...excusedConflicts(options)],
      // Chooses the "core": the nodes that must make progress once the faults have ended.
      core: (candidates: readonly NodeId[]) => {
        const honest = candidates.filter((id) => run.takesPart(id) && !liarsOf(settings).includes(id))
        // Rotate the candidates, so that different seeds get different cores.
        const first = plan.seed % Math.max(1, honest.length)
        const rotated = [...honest.slice(first), ...honest.slice(0, first)]
        return supermajorityOf(rotated, statesOf(plan.nodes), options)
      },
      // Whether the run may end: the core has made progress, or progress has become impossible.
      settled: (core: readonly NodeId[]) => {
        const states = statesOf(core)
        // A split is not reported here. The safety invariant has examined it, and has failed unless it is excused.
        const isHopeless = haveSplit(statesOf(plan.nodes)) || states.some((state) => hasLeakedAll(state, options))
        return isHopeless || hasCoreProgressed(core)
      },
    })
  },
}

/**
 * Returns the shortest prefix of `candidates` that holds two thirds of the stake, or undefined if there is none. Stakes
 * change, and differ between branches. The prefix must therefore be enough both at genesis and at every node's head.
 */
function supermajorityOf(
  candidates: readonly NodeId[],
  states: readonly ProofOfStakeState[],
  { genesis }: ProofOfStakeOptions,
): readonly NodeId[] | undefined {
  const distributions = [genesis.stakes, ...states.map((state) => headOf(state)?.stakes ?? genesis.stakes)]
  const isEnough = (core: readonly NodeId[]): boolean =>
    distributions.every((stakes) => {
      const stakeOf = (ids: readonly NodeId[]): number => ids.reduce((sum, id) => sum + (stakes[id] ?? 0), 0)
      return 3 * stakeOf(core) >= 2 * stakeOf(Object.keys(stakes))
    })

  const prefixes = candidates.map((_, i) => candidates.slice(0, i + 1).toSorted())
  return prefixes.find(isEnough)
}
