// Describes Chandra and Toueg's consensus for class S (strong) failure detectors to the simulator. Such a detector
// eventually suspects every crashed node, and never suspects one particular correct node.
//
// With n nodes, the algorithm has n rounds. A node sends its own value in round 1, and then relays each value in the
// round after it has learned it. In round n, the nodes exchange all values that they know, and discard those that some
// node lacks.

import { overlay, type Milliseconds, type NodeId } from '../../core/index.ts'
import {
  strongCodec,
  StrongConsensus,
  type DetectorMaker,
  type StrongEnvironment,
  type StrongMessage,
  type StrongState,
} from '../../protocols/chandra-toueg/index.ts'
import { PerfectDetector, type FailureDetector } from '../../protocols/failure-detectors/index.ts'
import {
  consensusInvariants,
  declareCheck,
  describeProtocol,
  jsonCommand,
  type Participant,
  type ParticipantNode,
  type Plan,
  type ProtocolDescription,
  type RunContext,
  type Subject,
  type SubjectRun,
} from '../../simulator/index.ts'
import { withReferees } from '../simulation/referee.ts'
import { whenever } from '../simulation/situations.ts'
import { drawColor, heartbeatInterval, pace, resendDelay } from './chandra-toueg-subject.ts'
import { aimFaults, drawSettings, falseSuspicionsOf } from './strong-faults.ts'
import { StrongReferee } from './strong-referee.ts'

/** The production class, with a method by which the simulator can ask a node to propose a value. */
export class AskedStrongConsensus extends StrongConsensus {
  ask(value: string): boolean {
    return this.propose(jsonCommand(value))
  }
}

type Simulated = Participant<AskedStrongConsensus, StrongMessage, never>
type Node = ParticipantNode<StrongState>

/**
 * The longest delay that the perfect detector allows a message. It must exceed the longest time for which the simulator
 * makes a link lose messages, or the detector would suspect a running node. That time is 4 × `pace`, where `pace` is
 * the time scale of a run.
 */
const delayMax: Milliseconds = 6 * pace

/** Creates a detector that is never wrong. `detectionState` returns the part of the node's state that it may use. */
const createPerfectDetector: DetectorMaker = (env, nodes, detectionState) =>
  new PerfectDetector(env, nodes, { ...heartbeatInterval, delayMax }, () => detectionState().output)

const description: ProtocolDescription<AskedStrongConsensus, StrongMessage, never> = {
  name: 'chandra-toueg-strong',
  make: (env: StrongEnvironment, nodes: readonly NodeId[]) =>
    new AskedStrongConsensus(env, nodes, { ...resendDelay, detector: createPerfectDetector }),
  codec: strongCodec,
  // A run draws its number of nodes from this list, so a repeated number is more likely.
  sizes: [1, 2, 3, 3, 4, 4, 5],
  pace,
  decidesOnce: true,
  // The proposed values are random colors.
  inputs: { ask: drawColor },
  settings: drawSettings,
  invariants: consensusInvariants,
  // Every node that has not crashed must decide, however few they are. A crashed node does not come back.
  quorum: 'all that work',
  recovers: false,
  // Pauses are excluded, because a perfect detector would wrongly report a long pause as a crash.
  faults: ['crash', 'loss', 'duplication'],
  // What at least some runs should reach.
  situations: [
    whenever('fewer than half are left', (node, nodes) => suspectedCount(node) * 2 > nodes.length),
    whenever('one is left', (node, nodes) => nodes.length > 1 && suspectedCount(node) === nodes.length - 1),
    whenever('one decides beside a crashed one', (node) => node.decided.length > 0 && suspectedCount(node) > 0),
    whenever('a value is learned through a relay', hasRelayedSecondHand),
    whenever('the last exchange discards a value', hasDiscardedValue),
  ],
}

/**
 * The paper's algorithm for class S. All processes but one may crash, and links lose and duplicate messages. The
 * detector is perfect, except for the mistakes that the settings list. `aimFaults` adds crashes and losses from the
 * first proposal on, so that a crashing node's last values reach only some of the others.
 */
export const strongConsensusSubject: Subject<Simulated, Node> = { ...describeProtocol(description), aimFaults, play }

/** Runs one plan with the detector mistakes that it lists, and with a referee that checks each node's rounds. */
function play(plan: Plan, stage: RunContext<Simulated>): SubjectRun<Simulated, Node> {
  const check = declareCheck(stage, 'each round follows from the values received')
  const isMistaken = falseSuspicionsOf(plan)
  // Each node's running detector, which its referee consults.
  const detectors = new Map<NodeId, FailureDetector>()

  // The perfect detector, with the plan's false suspicions added.
  const detector: DetectorMaker = (env, nodes, detectionState) => {
    const perfect = createPerfectDetector(env, nodes, detectionState)
    // `overlay` gives an object that acts like `perfect`, except for these two methods.
    const fallible: FailureDetector = overlay(perfect, {
      suspects: (id: NodeId) => perfect.suspects(id) || isMistaken(env.self, id),
      // The simulator also creates instances of a node that never run. So a detector is registered when it starts, and
      // not when it is created.
      start: (incarnation: number) => {
        detectors.set(env.self, fallible)
        perfect.start(incarnation)
      },
    })
    return fallible
  }

  // A referee sees the messages that its node sends and receives. Its callback tells it whether the node must still
  // wait for `other`, which is so if the node's detector does not suspect `other`.
  const refereed = withReferees<AskedStrongConsensus, StrongMessage, never>(
    { ...description, make: (env, nodes) => new AskedStrongConsensus(env, nodes, { ...resendDelay, detector }) },
    (id) => [new StrongReferee(id, plan.nodes, (other) => detectors.get(id)?.suspects(other) === false, check)],
  )
  return describeProtocol(refereed).play(plan, stage)
}

function suspectedCount({ state }: Node): number {
  return state.detection.output.suspected.length
}

/** Whether the node has passed on a value that it did not get from the value's proposer. */
function hasRelayedSecondHand({ state }: Node, nodes: readonly Node[]): boolean {
  // `said` holds what the node has sent in each round. Round 2 relays what came directly from the proposers, and round
  // n sends everything, so only the rounds between them count.
  const relays = Object.entries(state.said).filter(([round]) => Number(round) > 2 && Number(round) < nodes.length)
  return relays.some(([, values]) => Object.keys(values).length > 0)
}

/** Whether the node knew a value that was missing from another node's message in the last round. */
function hasDiscardedValue({ state }: Node): boolean {
  if (state.decided === undefined) return false
  // `heard` holds the received messages by round and sender. Like `known`, each message maps proposers to values.
  const lastExchange = Object.values(state.heard[state.round] ?? {})
  return lastExchange.some((values) => Object.keys(state.known).some((id) => !(id in values)))
}
