// Describes Chandra and Toueg's consensus for class S (strong) failure detectors to the simulator. Such a detector
// eventually suspects every crashed node, and never suspects one particular correct node.
//
// With n nodes, the algorithm has n rounds. A node sends its own value in round 1, and then relays each value in the
// round after it has learned it. In round n, the nodes exchange all values that they know, and discard those that some
// node lacks.

import { overlay, type Milliseconds, type NodeId, type RandomState } from '../../core/index.ts'
import {
  StrongConsensus,
  strongCodec,
  type DetectorMaker,
  type StrongEnvironment,
  type StrongMessage,
  type StrongState,
} from '../../protocols/chandra-toueg/index.ts'
import { PerfectDetector, type FailureDetector } from '../../protocols/failure-detectors/index.ts'
import {
  chance,
  consensusInvariants,
  declareCheck,
  describeProtocol,
  jsonCommand,
  shuffled,
  within,
  type Fault,
  type Json,
  type Participant,
  type ParticipantNode,
  type Plan,
  type ProtocolDescription,
  type RunContext,
  type Subject,
  type SubjectRun,
} from '../../simulator/index.ts'
import { withReferees } from '../simulation/referee.ts'
import { allLinks } from '../simulation/rough-start.ts'
import { whenever } from '../simulation/situations.ts'
import { resendDelay, drawColor, heartbeatInterval, pace } from './chandra-toueg-subject.ts'
import { StrongReferee } from './strong-referee.ts'

/** The production class, with a method by which the simulator can ask a node to propose a value. */
export class AskedStrongConsensus extends StrongConsensus {
  ask(value: string): boolean {
    return this.propose(jsonCommand(value))
  }
}

interface StrongSettings {
  /** Lasting false suspicions. `a>b` means that a suspects b. Default: none. */
  readonly mistakes?: readonly string[]
}

type Simulated = Participant<AskedStrongConsensus, StrongMessage, never>
type Node = ParticipantNode<StrongState>

/**
 * The longest delay that the perfect detector allows a message. It must exceed the longest time for which the simulator
 * makes a link lose messages, or the detector would suspect a running node. That time is 4 × `pace`, where `pace` is
 * the time scale of a run.
 */
const delayMax: Milliseconds = 6 * pace

/** Creates a detector that is never wrong. The detector stores its state inside the node's, at `place().output`. */
const createPerfectDetector: DetectorMaker = (env, nodes, place) =>
  new PerfectDetector(env, nodes, { ...heartbeatInterval, delayMax }, () => place().output)

const description: ProtocolDescription<AskedStrongConsensus, StrongMessage, never> = {
  name: 'chandra-toueg-strong',
  make: (env: StrongEnvironment, nodes: readonly NodeId[]) =>
    new AskedStrongConsensus(env, nodes, { ...resendDelay, detector: createPerfectDetector }),
  codec: strongCodec,
  sizes: [1, 2, 3, 3, 4, 4, 5],
  pace,
  decidesOnce: true,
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
 * detector is perfect, except for the mistakes that the settings list.
 */
export const strongConsensusSubject: Subject<Simulated, Node> = { ...describeProtocol(description), aimFaults, play }

/** Runs one plan with the detector mistakes that it lists, and with a referee that checks each node's rounds. */
function play(plan: Plan, stage: RunContext<Simulated>): SubjectRun<Simulated, Node> {
  const check = declareCheck(stage, 'each round follows from the values received')
  const isMistaken = falseSuspicionsOf(plan)
  // Each node's running detector, which its referee consults.
  const detectors = new Map<NodeId, FailureDetector>()

  // The perfect detector, with the plan's false suspicions added.
  const detector: DetectorMaker = (env, nodes, place) => {
    const perfect = createPerfectDetector(env, nodes, place)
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

  const refereed = withReferees<AskedStrongConsensus, StrongMessage, never>(
    { ...description, make: (env, nodes) => new AskedStrongConsensus(env, nodes, { ...resendDelay, detector }) },
    (id) => [new StrongReferee(id, plan.nodes, (other) => detectors.get(id)?.suspects(other) === false, check)],
  )
  return describeProtocol(refereed).play(plan, stage)
}

/** Returns a function that tells whether the plan makes one node suspect another wrongly. */
function falseSuspicionsOf({ nodes, faults, settings }: Plan): (observer: NodeId, suspect: NodeId) => boolean {
  const mistakes = (settings as StrongSettings | null)?.mistakes ?? []

  // Class S needs one correct node that nobody ever suspects. That role goes to the last node that never crashes. If
  // all nodes crash, there are no false suspicions at all.
  const trusted = nodes.findLast((id) => !faults.some((fault) => fault.type === 'crash' && fault.node === id))
  return (observer, suspect) =>
    trusted !== undefined && suspect !== trusted && mistakes.includes(`${observer}>${suspect}`)
}

/** In 60% of the runs, each node wrongly suspects about 70% of the others. The remaining runs have no mistakes. */
function drawSettings(stream: RandomState, nodes: readonly NodeId[]): Json {
  const share = chance(stream, 0.6) ? 0.7 : 0
  return { mistakes: allLinks(nodes).filter(() => chance(stream, share)) }
}

/**
 * Adds faults to a plan. From the first proposal on, messages are lost and some nodes crash, so that the last values of
 * those nodes reach only some of the others.
 */
function aimFaults(stream: RandomState, { nodes, operations, faults }: Plan): readonly Fault[] {
  const [first] = operations
  if (first === undefined) return faults

  const victims = shuffled(stream, nodes).slice(0, within(stream, 0, nodes.length - 1))
  const crashes = victims.map((node): Fault => ({
    type: 'crash',
    node,
    at: first.at + within(stream, 0, 2 * pace),
    for: pace,
  }))

  // A single node has no links on which to lose messages.
  const links = allLinks(nodes)
  const loss: Fault[] = links.length === 0 ? [] : [{ type: 'loss', at: first.at, for: 4 * pace, share: 0.4, links }]

  // Usually drop the plan's own crashes. Together with those above, they would leave few runs in which a node survives.
  const keptFaults = chance(stream, 0.7) ? faults.filter(({ type }) => type !== 'crash') : faults
  return [...keptFaults, ...crashes, ...loss]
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
