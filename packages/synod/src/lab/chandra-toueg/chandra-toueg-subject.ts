import type { Milliseconds, NodeId, RandomState } from '../../core/index.ts'
import {
  ChandraToueg,
  chandraTouegCodec,
  chandraTouegInvariants,
  StrongConsensus,
  strongCodec,
  type ChandraTouegEnvironment,
  type ChandraTouegState,
  type DetectorMaker,
  type Durable,
  type Message,
  type StrongEnvironment,
  type StrongMessage,
  type StrongState,
} from '../../protocols/chandra-toueg/index.ts'
import {
  GossipDetector,
  HeartbeatDetector,
  PerfectDetector,
  RingDetector,
  type HeartbeatState,
  type RingState,
} from '../../protocols/failure-detectors/index.ts'
import {
  consensusInvariants,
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
import { onChange, whenever } from '../simulation/situations.ts'

const pace: Milliseconds = 400
const interval = { intervalMin: pace / 8, intervalMax: pace / 4 }
const again = { againMin: pace / 4, againMax: pace / 2 }

/** The randomly generated detector settings. */
export interface ChandraTouegSettings {
  readonly detector: 'heartbeat' | 'gossip'
  /** The initial timeout. A short one causes many false suspicions until the detector adapts. */
  readonly timeout: Milliseconds
}

/** The detectors of class ◊S. */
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

/** The delay bound exceeds the longest link outage, which is a tenth of the liveness timeout, or 4 × `pace`. */
const perfect: DetectorMaker = (env, nodes, place) =>
  new PerfectDetector(env, nodes, { ...interval, delayMax: 6 * pace }, () => place().output)

/** Adds an input that proposes a JSON value. */
export class AskedChandraToueg extends ChandraToueg {
  ask(value: string): boolean {
    return this.propose(jsonCommand(value))
  }
}

export class AskedStrongConsensus extends StrongConsensus {
  ask(value: string): boolean {
    return this.propose(jsonCommand(value))
  }
}

function color(stream: RandomState): string {
  return pick(stream, ['red', 'green', 'blue'])
}

type Node = ParticipantNode<ChandraTouegState>

/** Exported so that tests can simulate variants. */
export const chandraTouegDescription: ProtocolDescription<AskedChandraToueg, Message, Durable> = {
  name: 'chandra-toueg',
  make: (env: ChandraTouegEnvironment, nodes: readonly NodeId[], settings: Json) =>
    new AskedChandraToueg(env, nodes, { ...again, detector: detectorOf(settings as AsJson<ChandraTouegSettings>) }),
  codec: chandraTouegCodec,
  sizes: [1, 2, 3, 3, 4, 5, 5, 7],
  pace,
  decidesOnce: true,
  inputs: { ask: color },
  settings: (stream: RandomState): Json => ({
    detector: pick(stream, ['heartbeat', 'gossip']),
    timeout: pick(stream, [1, 4, 20, pace / 2]),
  }),
  situations: situationsOf(),
}

/** Consensus with a ◊S detector, which uses either heartbeats or a ring with gossip. */
export const chandraTouegSubject: Subject<Participant<AskedChandraToueg, Message, Durable>, Node> = withInvariants(
  describeProtocol(chandraTouegDescription),
)

/** The algorithm's own invariants need the number of participants. */
function withInvariants(
  subject: Subject<Participant<AskedChandraToueg, Message, Durable>, Node>,
): Subject<Participant<AskedChandraToueg, Message, Durable>, Node> {
  return {
    ...subject,
    play(plan, stage) {
      const own = chandraTouegInvariants(plan.nodes.length)
      return Object.assign(subject.play(plan, stage), { invariants: [...own, ...consensusInvariants] })
    },
  }
}

/**
 * The paper's algorithm for class S, run with a perfect detector. All processes but one may crash, and links lose and
 * duplicate messages.
 */
export const strongConsensusSubject: Subject<
  Participant<AskedStrongConsensus, StrongMessage, never>,
  ParticipantNode<StrongState>
> = describeProtocol({
  name: 'chandra-toueg-strong',
  make: (env: StrongEnvironment, nodes: readonly NodeId[]) =>
    new AskedStrongConsensus(env, nodes, { ...again, detector: perfect }),
  codec: strongCodec,
  sizes: [1, 2, 3, 4, 5],
  pace,
  inputs: { ask: color },
  invariants: consensusInvariants,
  quorum: 'all that work',
  recovers: false,
  // Pauses are excluded, because a perfect detector would wrongly report a long pause as a crash.
  faults: ['crash', 'loss', 'duplication'],
  situations: [
    whenever('fewer than half are left', (node, nodes) => suspected(node) * 2 > nodes.length),
    whenever('one is left', (node, nodes) => nodes.length > 1 && suspected(node) === nodes.length - 1),
    whenever('one decides beside a crashed one', (node) => node.decided.length > 0 && suspected(node) > 0),
  ],
})

function suspected({ state }: { readonly state: { readonly detection: ChandraTouegState['detection'] } }): number {
  return state.detection.output.suspected.length
}

function situationsOf(): readonly Situation<Node>[] {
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
    whenever('a nack', ({ state }) => Object.values(state.answers).includes(false)),
    whenever('a coordinator is suspected by mistake', (node, nodes) =>
      nodes.some(
        ({ id, state }) =>
          id !== node.id && state.decided !== undefined && node.state.detection.output.suspected.includes(id),
      ),
    ),
    whenever('decided in two lives', ({ decided }) => new Set(decided.map(({ incarnation }) => incarnation)).size > 1),
    onChange(
      'taken along into a later round',
      ({ state }) => state.round,
      (before, after) => before > 0 && after > before + 1,
    ),
  ]
}
