// Describes proof of stake to the simulator. Its safety is "accountable": two nodes may finalize conflicting blocks,
// but only if enough stake is slashable, or has leaked away from absent validators. Situations are coverage goals, and
// the core is the set of nodes that must make progress once the faults have ended.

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

const attackers = { equivocate: LyingValidator, forge: ForgingValidator, surround: SurroundingValidator }

function headOf({ tree, applied }: ProofOfStakeState): ProofOfStakeState['tree']['entries'][string] | undefined {
  return tree.entries[applied.at(-1)?.id ?? '']
}

const situations: readonly Situation<Node>[] = [
  reorganization,
  whenever('no finality for four epochs', ({ state }) => {
    const head = headOf(state)
    return head !== undefined && head.checkpoints[1].epoch - head.finalized.epoch > 5
  }),
  paymentInBlock,
  whenever('a validator lost its stake by its votes', ({ state }) => (headOf(state)?.block.proofs.length ?? 0) > 0),
  punishedBlocks,
  whenever('a node needs a trusted checkpoint', ({ state }) => state.awaitsCheckpoint),
]

/** Counts the runs in which accountable safety excuses a conflict. */
function excusedConflicts(options: ProofOfStakeOptions): readonly Situation<Node>[] {
  const excuse = (name: string, applies: (conflict: Conflict) => boolean): Situation<Node> => ({
    name,
    watch: () => {
      const conflictsOf = watchConflicts(options)
      return (node) => conflictsOf(node).some(applies)
    },
  })
  const isDueToGuilt = (conflict: Conflict): boolean => isExplained({ ...conflict, leaked: 0 })

  return [
    excuse('a conflict is excused by slashable stake', isDueToGuilt),
    excuse('a conflict is excused by the leak', (conflict) => isExplained(conflict) && !isDueToGuilt(conflict)),
  ]
}

/** Whether two nodes have decided different blocks. No rule can bring them together again. */
function haveSplit(states: readonly ProofOfStakeState[]): boolean {
  const disagrees = ({ decided }: ProofOfStakeState, longer: ProofOfStakeState): boolean =>
    decided.length <= longer.decided.length && longer.decided[decided.length - 1] !== decided.at(-1)
  return states.some((state) => states.some((other) => disagrees(state, other)))
}

/** Whether nobody may produce a block any more. That takes more than `leakQuotient` epochs without finality. */
function hasLeakedAll(state: ProofOfStakeState, options: ProofOfStakeOptions): boolean {
  const head = headOf(state)
  const epoch = epochOf(state.slot, options)
  if (head === undefined || epoch - head.finalized.epoch <= options.leakQuotient) return false

  const { stakes } = branchIn(epoch, head, head.block.id, options)
  return Object.values(stakes).every((stake) => stake === 0)
}

/** `watch` is called with each honest node that starts. `clockError` is added to its time of day. */
function validatorSubject(
  watch: (node: SimulatedValidator) => void,
  clockError: (id: NodeId) => Milliseconds,
): StakeSubject {
  return chainSubject({
    name: 'proof-of-stake',
    make: (env, nodes, options: ProofOfStakeOptions, settings) => {
      const { attack = 'equivocate' } = settingsOf(settings)
      if (liarsOf(settings).includes(env.self)) return new attackers[attack](env, nodes, options)

      const date = (): Milliseconds => env.date() + clockError(env.self)
      const node = new SimulatedValidator(overlay(env, { date }), nodes, options)
      watch(node)
      return node
    },
    codec: proofOfStakeCodec,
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
  // Only generating plans uses this instance. Each run builds its own, with the checks and clock errors.
  ...validatorSubject(
    () => undefined,
    () => 0,
  ),
  play(plan, stage) {
    const settings = plan.settings as Json
    const options = optionsOf(settings, plan.nodes)
    const clockError = (id: NodeId): Milliseconds => leapOf(id, plan, options, stage.now())
    const play = validatorSubject(ruleChecks(options, stage), clockError).play(plan, stage)
    const statesOf = (ids: readonly NodeId[]): ProofOfStakeState[] => ids.flatMap((id) => play.node(id)?.state ?? [])

    if (settingsOf(settings).proofOfStake.absenceMax !== undefined) startOperator(stage, 2 * options.blockInterval)

    const settled = play.settled.bind(play)
    return Object.assign(play, {
      invariants: [...play.invariants, durableFirst(liarsOf(settings)), noDistantVote(settings, options, stage.now)],
      situations: [...situations, ...excusedConflicts(options)],
      core: (candidates: readonly NodeId[]) => {
        const honest = candidates.filter((id) => play.takesPart(id) && !liarsOf(settings).includes(id))
        // Rotate the candidates, so that different seeds get different cores.
        const first = plan.seed % Math.max(1, honest.length)
        const rotated = [...honest.slice(first), ...honest.slice(0, first)]
        return supermajorityOf(rotated, statesOf(plan.nodes), options)
      },
      settled: (core: readonly NodeId[]) => {
        const states = statesOf(core)
        // Accountable safety has examined a split, and would have ended the run if nothing explained it.
        const isLost = haveSplit(statesOf(plan.nodes)) || states.some((state) => hasLeakedAll(state, options))
        return isLost || settled(core)
      },
    })
  },
}

/** The fewest first candidates that hold two thirds of the stake, at genesis and at the head of each node. */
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
