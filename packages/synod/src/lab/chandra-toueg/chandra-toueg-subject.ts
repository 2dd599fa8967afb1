// Describes Chandra and Toueg's rotating-coordinator consensus to the simulator. Its failure detectors are of class ◊S:
// they eventually suspect every crashed node, and eventually stop suspecting some correct one.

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
  type Situation,
  type Subject,
} from '../../simulator/index.ts'
import type { AsJson } from '../simulation/as-json.ts'
import { withReferees } from '../simulation/referee.ts'
import { RememberedDecisions } from '../simulation/remembered-decisions.ts'
import { mostlyLosing, withRoughStart } from '../simulation/rough-start.ts'
import { onChange, whenever } from '../simulation/situations.ts'
import { ChandraTouegReferee } from './chandra-toueg-referee.ts'

/** The time scale of a run, from which all timeouts are derived. */
export const pace: Milliseconds = 400
export const interval: HeartbeatInterval = { intervalMin: pace / 8, intervalMax: pace / 4 }
/** How long a node waits before it sends its messages again. */
export const again: Omit<ChandraTouegOptions, 'detector'> = { againMin: pace / 4, againMax: pace / 2 }

/** The randomly generated detector settings. */
export interface ChandraTouegSettings {
  readonly detector: 'heartbeat' | 'gossip'
  /** The initial timeout. A short one causes many false suspicions until the detector adapts. */
  readonly timeout: Milliseconds
  /** Up to this round, most messages that tell of a coordinator's proposal are lost. Default: 0. */
  readonly lossyRounds?: number
}

/**
 * Returns a function that creates the chosen detector. `place` returns the part of the node's state in which detectors
 * keep theirs: `output` for the one that the node asks, and `inner` for one that it wraps.
 */
function detectorOf({ detector, timeout }: ChandraTouegSettings): DetectorMaker {
  const timing = { ...interval, timeout, growth: pace / 50, grace: pace / 400 }
  const gossip = { gossipMin: interval.intervalMin, gossipMax: interval.intervalMax }

  if (detector === 'heartbeat')
    return (env, nodes, place) => new HeartbeatDetector(env, nodes, timing, () => place().output as HeartbeatState)

  return (env, nodes, place) => {
    const ring = new RingDetector(env, nodes, timing, () => place().inner as RingState)
    return new GossipDetector(env, nodes, ring, gossip, () => place().output)
  }
}

/** Adds an input that proposes a JSON value. */
export class AskedChandraToueg extends ChandraToueg {
  ask(value: string): boolean {
    return this.propose(jsonCommand(value))
  }
}

/** Draws a value to propose. */
export function color(stream: RandomState): string {
  return pick(stream, ['red', 'green', 'blue'])
}

type Node = ParticipantNode<ChandraTouegState>

/** Exported so that tests can simulate variants. */
export const chandraTouegDescription: ProtocolDescription<AskedChandraToueg, Message, Durable> = {
  name: 'chandra-toueg',
  make: makeNode,
  codec: chandraTouegCodec,
  sizes: [1, 2, 3, 3, 3, 4, 4, 5, 5, 7],
  pace,
  decidesOnce: true,
  inputs: { ask: color },
  settings: (stream: RandomState): Json => ({
    detector: pick(stream, ['heartbeat', 'gossip']),
    timeout: pick(stream, [1, 4, 20, pace / 2]),
    lossyRounds: pick(stream, [0, 30, 200, 200]),
  }),
  situations: coverageGoals(),
}

/** Consensus with a ◊S detector, which uses either heartbeats or a ring with gossip. */
export const chandraTouegSubject: Subject<Participant<AskedChandraToueg, Message, Durable>, Node> = {
  ...describeProtocol(chandraTouegDescription),
  aimFaults: (stream, plan) => withRoughStart(stream, plan, pace),
  play(plan, stage) {
    const { nodes } = plan
    const invariants = [...chandraTouegInvariants(nodes.length), ...consensusInvariants]
    const check = declareCheck(stage, 'each message follows from the messages received')
    const decisions = new RememberedDecisions(stage)

    const refereed = withReferees<AskedChandraToueg, Message, Durable>(
      { ...chandraTouegDescription, invariants },
      (id) => [new ChandraTouegReferee(id, nodes, check), decisions.refereeOf(id)],
    )
    return describeProtocol(refereed).play(plan, stage)
  },
}

function makeNode(env: ChandraTouegEnvironment, nodes: readonly NodeId[], json: Json): AskedChandraToueg {
  const settings = json as AsJson<ChandraTouegSettings>
  const { lossyRounds = 0 } = settings
  const lossy = mostlyLosing(env, (message: Message) => spreadsValue(message) && message.round <= lossyRounds)
  return new AskedChandraToueg(lossy, nodes, { ...again, detector: detectorOf(settings) })
}

/** Whether the message carries a value that a coordinator has proposed. */
function spreadsValue(message: Message): message is Extract<Message, { type: 'proposal' | 'estimate' }> {
  return message.type === 'proposal' || (message.type === 'estimate' && message.timestamp > 0)
}

/** Whether a coordinator has different estimates that were adopted in earlier rounds. An input has the timestamp 0. */
function hasRivalEstimates({ estimates }: ChandraTouegState): boolean {
  const adopted = Object.values(estimates).filter(({ timestamp }) => timestamp > 0)
  return new Set(adopted.map(({ estimate }) => estimate?.checksum)).size > 1
}

/** The situations that the runs should reach. */
function coverageGoals(): readonly Situation<Node>[] {
  return [
    whenever(
      'two estimates differ',
      (_, nodes) => new Set(nodes.flatMap(({ state: { estimate } }) => estimate?.checksum ?? [])).size > 1,
    ),
    whenever('decided after the first round', ({ state }) => state.decided !== undefined && state.round > 1),
    whenever(
      'a proposal is taken over from an earlier round',
      ({ state }) =>
        state.proposal !== undefined && Object.values(state.estimates).some(({ timestamp }) => timestamp > 0),
    ),
    whenever('estimates from earlier rounds differ', ({ state }) => hasRivalEstimates(state)),
    // A nack is a negative response to a coordinator.
    whenever('a nack', ({ state }) => Object.values(state.answers).includes(false)),
    whenever('a coordinator is suspected by mistake', (node, nodes) =>
      nodes.some(
        ({ id, state }) =>
          id !== node.id && state.decided !== undefined && node.state.detection.output.suspected.includes(id),
      ),
    ),
    // A "life" is an incarnation: the node reported its decision again after a restart.
    whenever('decided in two lives', ({ decided }) => new Set(decided.map(({ incarnation }) => incarnation)).size > 1),
    // The node has skipped a round.
    onChange(
      'taken along into a later round',
      ({ state }) => state.round,
      (before, after) => before > 0 && after > before + 1,
    ),
  ]
}
