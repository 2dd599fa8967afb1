import {
  defaultMultiPaxosOptions,
  MultiPaxos,
  multiPaxosCodec,
  type Durable as MultiPaxosDurable,
  type Message as MultiPaxosMessage,
} from 'synod/internal/protocols/multi-paxos'
import {
  defaultRaftOptions,
  Raft,
  raftCodec,
  type Durable as RaftDurable,
  type Message as RaftMessage,
} from 'synod/internal/protocols/raft'
import type { Json, SimulatedNode, Subject } from 'synod/internal/simulator'
import { benOrSubject } from 'synod/internal/lab/ben-or'
import { oralMessagesSubject, signedMessagesSubject } from 'synod/internal/lab/byzantine-generals'
import { chandraTouegSubject, strongConsensusSubject } from 'synod/internal/lab/chandra-toueg'
import { dolevStrongSubject } from 'synod/internal/lab/dolev-strong'
import { detectorSubject } from 'synod/internal/lab/failure-detectors'
import { paxosSubject } from 'synod/internal/lab/paxos'
import { barePbft } from './bare-pbft.ts'
import { timing, QuietCluster, type EngineCost } from './log-engine.ts'
import { costOf, decidesWithout, messagesIn, type Cost, type OneDecision } from './one-decision.ts'

// The protocols that docs/learn/protocols.md compares, by their names there.

/** A timeout that never fires in a run without faults. */
const never = 1_000_000

/** A protocol that decides once, measured with `n` participants. */
export interface Contender {
  readonly cost: (n: number) => Cost
  readonly decidesWithout: (n: number, crashed: number) => boolean
}

function contender<Simulated extends SimulatedNode, Node>(
  decision: OneDecision<Simulated, Node>,
  settingsWithCrashes: Json,
): Contender {
  return {
    cost: (n) => costOf(decision, n),
    // With crashed members, the timeouts must be short enough to fire.
    decidesWithout: (n, crashed) => decidesWithout({ ...decision, settings: settingsWithCrashes }, n, crashed),
  }
}

function paxos(options: { readonly [name: string]: Json }): Contender {
  return contender(
    {
      subject: paxosSubject,
      settings: { paxos: { ...options, patience: never } },
      operation: { ask: 'red' },
      asked: 'one',
    },
    { paxos: options },
  )
}

function benOr(options: { readonly [name: string]: Json }): Contender {
  return contender(
    {
      subject: benOrSubject,
      settings: { benOr: { ...options, repeat: never }, liars: [] },
      operation: { propose: 1 },
      asked: 'all',
    },
    { benOr: options, liars: [] },
  )
}

const heartbeats = { detector: 'heartbeat', timeout: 200 }

export const singleDecision: Readonly<Record<string, Contender>> = {
  'Paxos, all are told': paxos({}),
  'Paxos, the proposer is told': paxos({ acceptedTo: 'proposer' }),
  'Paxos, a distinguished proposer': paxos({ acceptedTo: 'proposer', distinguished: 'n1' }),
  'Chandra-Toueg over ◊S': contender(
    { subject: chandraTouegSubject, settings: heartbeats, operation: { ask: 'red' }, asked: 'all' },
    heartbeats,
  ),
  'Chandra-Toueg over S': contender(
    { subject: strongConsensusSubject, settings: null, operation: { ask: 'red' }, asked: 'all' },
    null,
  ),
  'Ben-Or, crash faults': benOr({}),
  'Ben-Or, a common coin': benOr({ coin: { type: 'common', seed: 1, confirmed: true } }),
  'Ben-Or, Byzantine faults': benOr({ faults: 'byzantine' }),
}

/** A synchronous algorithm, and its minimum number of nodes. */
export interface LockStepContender {
  readonly least: number
  readonly cost: (n: number) => { readonly messages: number; readonly rounds: number }
}

function inLockStep<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  faults: number,
  least: number,
): LockStepContender {
  // With a delay bound of 2 ms, a round lasts 4 ms.
  const settings = { sender: 'n0', faults, liars: [], delayMax: 2, driftMax: 0 }
  return {
    least,
    cost: (n) => {
      const { messages, asked } = costOf({ subject, settings, operation: { propose: 'attack' }, asked: 'one' }, n)
      return { messages, rounds: asked.delays / 4 }
    },
  }
}

export const lockStep: Readonly<Record<string, LockStepContender>> = {
  'OM(1)': inLockStep(oralMessagesSubject, 1, 4),
  'OM(2)': inLockStep(oralMessagesSubject, 2, 7),
  'SM(1)': inLockStep(signedMessagesSubject, 1, 3),
  'Dolev-Strong, f = 2': inLockStep(dolevStrongSubject, 2, 3),
}

/** PBFT, for four or more replicas. The first is the primary, and receives the request. */
export const pbft: Contender = contender(
  {
    subject: barePbft,
    settings: { pbft: { viewChangeTimeout: never, viewChangeTimeoutMax: never, statusInterval: never / 5 } },
    operation: { ask: 1 },
    asked: 'one',
  },
  { pbft: { viewChangeTimeout: 400, statusInterval: 40 } },
)

type RaftCluster = QuietCluster<RaftMessage, RaftDurable>
type MultiPaxosCluster = QuietCluster<MultiPaxosMessage, MultiPaxosDurable>

export interface EngineContender {
  /** The cost of each operation. */
  readonly costs: (n: number) => Readonly<Record<string, EngineCost>>
  readonly decidesWithout: (n: number, crashed: number) => boolean
}

function engine(make: (n: number) => RaftCluster | MultiPaxosCluster): EngineContender {
  return {
    costs: (n) => {
      const cluster = make(n)
      return {
        'an election': cluster.elect(),
        'a command, until its leader knows': cluster.put(),
        'a command, until all know': cluster.putEverywhere(),
        'a linearizable read': cluster.read(),
      }
    },
    decidesWithout: (n, crashed) => {
      const cluster = make(n)
      cluster.elect()
      return cluster.decidesWithout(crashed)
    },
  }
}

export const logEngines: Readonly<Record<string, EngineContender>> = {
  Raft: engine(
    (n) =>
      new QuietCluster({ codec: raftCodec, engine: (env) => new Raft(env, { ...defaultRaftOptions, ...timing }) }, n),
  ),
  'Multi-Paxos': engine(
    (n) =>
      new QuietCluster(
        { codec: multiPaxosCodec, engine: (env) => new MultiPaxos(env, { ...defaultMultiPaxosOptions, ...timing }) },
        n,
      ),
  ),
}

/** The interval between heartbeats, probes and gossip. */
const interval = 100
const intervals = 10
const every = { intervalMin: interval, intervalMax: interval }
const detectorTiming = { ...every, timeout: 3 * interval, growth: interval, grace: 1 }

function messagesPerInterval(options: { readonly [name: string]: Json }): (n: number) => number {
  const settings = { name: 'measured', options: { ...detectorTiming, ...options } }
  return (n) => messagesIn(detectorSubject, settings, n, intervals * interval) / intervals
}

/** The number of messages that each failure detector sends in an interval. */
export const detectors: Readonly<Record<string, (n: number) => number>> = {
  '◊P by heartbeats': messagesPerInterval({ kind: 'heartbeat' }),
  '◊P by φ': messagesPerInterval({
    kind: 'accrual',
    expected: interval,
    samples: 10,
    deviationMin: 10,
    lookEvery: interval,
    threshold: 8,
    distribution: 'exponential',
  }),
  'P by a known bound': messagesPerInterval({ kind: 'perfect', delayMax: 3 * interval }),
  '◊W by a ring': messagesPerInterval({ kind: 'ring' }),
  '◊S by gossip over it': messagesPerInterval({ kind: 'gossip', gossipMin: interval, gossipMax: interval }),
}
