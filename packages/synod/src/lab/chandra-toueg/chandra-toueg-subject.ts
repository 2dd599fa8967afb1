// Describes Chandra and Toueg's rotating-coordinator consensus to the simulator.
//
// In each round, the nodes send their _estimates_ of the decision to that round's coordinator. The coordinator proposes
// one of them, and each node adopts the proposal or, if it suspects the coordinator, refuses it with a _nack_. An
// estimate's `timestamp` is the round in which it was adopted, or 0 if it is a node's own input.
//
// The suspicions come from a failure detector of class ◊S ("eventually strong"). Such a detector eventually suspects
// every crashed node, and eventually stops suspecting some correct one.

import type { Milliseconds, NodeId, RandomState } from '../../core/index.ts'
import {
  ChandraToueg,
  chandraTouegCodec,
  chandraTouegInvariants,
  type ChandraTouegEnvironment,
  type ChandraTouegOptions,
  type ChandraTouegState,
  type DetectorMaker,
  type Durable,
  type Message,
} from '../../protocols/chandra-toueg/index.ts'
import {
  GossipDetector,
  HeartbeatDetector,
  RingDetector,
  type HeartbeatInterval,
  type HeartbeatState,
  type RingState,
} from '../../protocols/failure-detectors/index.ts'
import {
  consensusInvariants,
  declareCheck,
  describeProtocol,
  jsonCommand,
  pick,
  type Json,
  type Participant,
  type ParticipantNode,
  type ProtocolDescription,
  type Subject,
} from '../../simulator/index.ts'
import type { AsJson } from '../simulation/as-json.ts'
import { withReferees } from '../simulation/referee.ts'
import { RememberedDecisions } from '../simulation/remembered-decisions.ts'
import { mostlyLosing, withRoughStart } from '../simulation/rough-start.ts'
import { ChandraTouegReferee } from './chandra-toueg-referee.ts'
import { coverageGoals } from './coverage-goals.ts'

/** The time scale of a run, from which all timeouts are derived. */
export const pace: Milliseconds = 400
export const heartbeatInterval: HeartbeatInterval = { intervalMin: pace / 8, intervalMax: pace / 4 }
/** How long a node waits before it sends its messages again. */
export const resendDelay: Omit<ChandraTouegOptions, 'detector'> = { againMin: pace / 4, againMax: pace / 2 }

/** The random settings of one run. */
export interface ChandraTouegSettings {
  readonly detector: 'heartbeat' | 'gossip'
  /** The initial timeout. A short one causes many false suspicions until the detector adapts. */
  readonly timeout: Milliseconds
  /**
   * Up to this round, most messages that carry a coordinator's proposal are lost. That leaves different values with
   * different minorities, among which a later round must choose. Default: 0.
   */
  readonly lossyRounds?: number
  /**
   * Whether the liveness check cuts the minority off in both directions. The algorithm does not tolerate a coordinator
   * that sends heartbeats but receives nothing, because nobody suspects it. Replay files of 0.4.0 lack this setting.
   */
  readonly isolatesCore?: boolean
}

/**
 * Returns a function that creates a node's detector. A detector keeps its data in the node's state, which
 * `detectorStates()` returns. `output` is the data of the detector that the node consults, and `inner` that of a second
 * one on which the first is built.
 */
function detectorOf({ detector, timeout }: ChandraTouegSettings): DetectorMaker {
  // The timeout rises by `growth` after each false suspicion. `grace` is a short last wait before a suspicion.
  const timing = { ...heartbeatInterval, timeout, growth: pace / 50, grace: pace / 400 }
  const gossip = { gossipMin: heartbeatInterval.intervalMin, gossipMax: heartbeatInterval.intervalMax }

  if (detector === 'heartbeat')
    return (env, nodes, detectorStates) =>
      new HeartbeatDetector(env, nodes, timing, () => detectorStates().output as HeartbeatState)

  // With a ring detector, a crashed node is suspected only by its nearest predecessor on a ring. Gossip then spreads
  // that suspicion to all nodes.
  return (env, nodes, detectorStates) => {
    const ring = new RingDetector(env, nodes, timing, () => detectorStates().inner as RingState)
    return new GossipDetector(env, nodes, ring, gossip, () => detectorStates().output)
  }
}

/** The production class, with a method by which the simulator can ask a node to propose a value. */
export class AskedChandraToueg extends ChandraToueg {
  ask(value: string): boolean {
    return this.propose(jsonCommand(value))
  }
}

/** Draws a value to propose. */
export function drawColor(stream: RandomState): string {
  return pick(stream, ['red', 'green', 'blue'])
}

type Node = ParticipantNode<ChandraTouegState>

/** How the simulator builds and drives the nodes. It is exported so that tests can simulate variants. */
export const chandraTouegDescription: ProtocolDescription<AskedChandraToueg, Message, Durable> = {
  name: 'chandra-toueg',
  make: makeNode,
  codec: chandraTouegCodec,
  // Each run draws its number of nodes from this list, so a repeated entry is more likely.
  sizes: [1, 2, 3, 3, 3, 4, 4, 5, 5, 7],
  pace,
  decidesOnce: true,
  // Simulated clients call the node's method `ask`, with a random color.
  inputs: { ask: drawColor },
  settings: (stream: RandomState): Json => ({
    detector: pick(stream, ['heartbeat', 'gossip']),
    timeout: pick(stream, [1, 4, 20, pace / 2]),
    lossyRounds: pick(stream, [0, 30, 200, 200]),
    isolatesCore: true,
  }),
  situations: coverageGoals(),
}

/** Consensus with a ◊S detector, which uses either heartbeats or a ring with gossip. */
export const chandraTouegSubject: Subject<Participant<AskedChandraToueg, Message, Durable>, Node> = {
  ...describeProtocol(chandraTouegDescription),
  // Lose many messages at first. Otherwise the first round would almost always succeed.
  aimFaults: (stream, plan) => withRoughStart(stream, plan, pace),
  // Runs one plan. Each node gets referees, which see its inputs and outputs and check them.
  play(plan, stage) {
    const { nodes } = plan
    const invariants = [...chandraTouegInvariants(nodes.length), ...consensusInvariants]
    const check = declareCheck(stage, 'each message follows from the messages received')
    const decisions = new RememberedDecisions(stage)

    const refereed = withReferees<AskedChandraToueg, Message, Durable>(
      { ...chandraTouegDescription, invariants },
      (id) => [new ChandraTouegReferee(id, nodes, check), decisions.refereeOf(id)],
    )
    const run = describeProtocol(refereed).play(plan, stage)

    const { isolatesCore = false } = plan.settings as AsJson<ChandraTouegSettings>
    return Object.assign(run, { isolatesCore: () => isolatesCore })
  },
}

function makeNode(env: ChandraTouegEnvironment, nodes: readonly NodeId[], json: Json): AskedChandraToueg {
  const settings = json as AsJson<ChandraTouegSettings>
  const { lossyRounds = 0 } = settings
  // An environment that drops most of the messages that match this condition.
  const lossy = mostlyLosing(env, (message: Message) => spreadsValue(message) && message.round <= lossyRounds)
  return new AskedChandraToueg(lossy, nodes, { ...resendDelay, detector: detectorOf(settings) })
}

/** Whether the message carries a value that a coordinator has proposed. */
function spreadsValue(message: Message): message is Extract<Message, { type: 'proposal' | 'estimate' }> {
  return message.type === 'proposal' || (message.type === 'estimate' && message.timestamp > 0)
}
