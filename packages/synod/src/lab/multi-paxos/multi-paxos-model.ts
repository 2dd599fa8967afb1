import { simpleMembership } from '../../core/index.ts'
import { ActorSpace, describeModel, integer, toggle, type Explorable, type System } from '../../explorer/index.ts'
import {
  defaultMultiPaxosOptions,
  isIrrelevant,
  MultiPaxos,
  skippedRounds,
  type MultiPaxosEnvironment,
  type MultiPaxosOptions,
  type MultiPaxosState,
} from '../../protocols/multi-paxos/index.ts'
import {
  changeBound,
  damageOf,
  entriesText,
  featureBounds,
  isWithinEntries,
  withLinks,
  type EngineFeatures,
} from '../log-engine/model/engine-bounds.ts'
import { engineInputs } from '../log-engine/model/engine-inputs.ts'
import { enginePast, type AsksReads, type EnginePast } from '../log-engine/model/engine-past.ts'
import { engineProperties } from '../log-engine/model/engine-properties.ts'
import { nodeNames } from '../simulation/node-names.ts'
import { beginnings } from './multi-paxos-beginnings.ts'
import { multiPaxosProperties, multiPaxosSteps } from './multi-paxos-properties.ts'
import { WithoutCanvass, withoutHeartbeats } from './reduced-multi-paxos.ts'

// The word "round" has two uses in Multi-Paxos. A _ballot round_ is the number of a ballot, like Raft's term. Within
// its ballot, a leader also numbers its _heartbeat rounds_. A _canvass_ is a server's request for support before it
// starts a ballot, like Raft's Pre-Vote.

/** The limits within which the model checker explores Multi-Paxos. */
export interface MultiPaxosBounds extends EngineFeatures {
  readonly servers: number
  /** The highest ballot round that a server may start, or canvass for. */
  readonly ballots: number
  /** The heartbeat rounds per leader. The first begins with its ballot. With 0, all heartbeats are dropped. */
  readonly rounds: number
  /** α: how many slots may be open at a time. */
  readonly alpha: number
  /** How many commands are proposed, each once, at any leader. */
  readonly proposals: number
  /** The number of leadership transfer requests. The leader chooses the target. */
  readonly transfers: number
  readonly crashes: number
  /** The number of deliveries that may leave a duplicate in flight. */
  readonly duplicates: number
  /** The total number of election timeouts on all servers. */
  readonly elections: number
  /**
   * Whether a canvass exchanges real messages. If false, every canvass succeeds at once, which saves states. The search
   * still finds every ballot, because skipping the canvass can only allow more of them.
   */
  readonly canvass: boolean
  /** If true, a leader steps down when it no longer hears from a quorum. */
  readonly checkQuorum: boolean
  /** If true, a sync is a separate event. Otherwise records are durable immediately. */
  readonly lateDisk: boolean
  /** The number of reads at a leader. Each takes a heartbeat round. Default: 0. */
  readonly reads?: number
  /** Selects one of the predefined membership changes, counting from 1. Default: 0, for none. */
  readonly change?: number
  /** Selects the scripted run in `beginnings` that precedes the search, counting from 1. Default: 0, for none. */
  readonly begin?: number
}

type Env = MultiPaxosEnvironment & Partial<AsksReads>

/**
 * Describes Multi-Paxos to the model checker, which explores every order of its events within the bounds. The servers
 * run the production class as a real server does, except for snapshots and the forwarding of commands.
 */
export function multiPaxosModel(bounds: MultiPaxosBounds): System<MultiPaxos, Env, EnginePast> {
  const nodes = nodeNames(bounds.servers)
  const { ballots, rounds: heartbeatRounds, alpha, elections, begin = 0 } = bounds
  const { crashes, duplicates, canvass, checkQuorum, lateDisk } = bounds
  const options: MultiPaxosOptions = { ...defaultMultiPaxosOptions, alpha }
  const membership = simpleMembership(nodes)
  // The scripted events that run before the search, and those that the search leaves out.
  const { events: scriptedEvents = [], excluded } = beginnings[begin - 1] ?? {}
  // The ways in which a disk may lose records. Undefined if the bounds allow no damage.
  const damage = damageOf(nodes, bounds)

  // A repair ends only with an election beyond the rounds that it skips.
  const canEndRepair = ballots > skippedRounds

  const make = (env: MultiPaxosEnvironment): MultiPaxos => {
    // If the bounds have `distant` (one of the `EngineFeatures`), the server is told that its links are slow.
    const envWithLinks = withLinks(env, bounds)
    const serverEnv = heartbeatRounds > 0 ? envWithLinks : withoutHeartbeats(envWithLinks)
    return canvass ? new MultiPaxos(serverEnv, options) : new WithoutCanvass(serverEnv, options, nodes)
  }

  return {
    nodes,
    make,
    // The methods of the environment whose calls are recorded in the history.
    abilities: ['decide', 'led', 'readable', 'unreadable', 'reconfigured', 'install', 'asked', 'askedLeader'],
    bootstrap: (paxos) => [paxos.bootstrap(membership)],
    // The messages in flight have no order.
    network: 'set',
    sync: lateDisk ? 'event' : 'at once',
    history: enginePast,
    // `properties` are checked in each state, and `steps` compare a server before and after each event.
    properties: [...multiPaxosProperties(alpha), ...engineProperties(make, bounds, { canEndRepair })],
    steps: multiPaxosSteps(alpha),
    bounds: {
      crashes,
      duplicates,
      ...(damage && { damage }),
      ...(excluded && { excluded }),
      // How often each timer may fire.
      timeouts: { election: elections },
      // The requests from outside: proposals, reads, leadership transfers and membership changes.
      inputs: engineInputs(nodes, bounds),
      // `within` keeps the search from states beyond the bounds, and `fires` from timeouts that cannot matter. Each has
      // a text that tells the user what it has left out.
      within: (state) => isWithin(state, bounds),
      withinText: `round ${ballots} of ballots or ${heartbeatRounds} rounds of heartbeats${entriesText(bounds)}`,
      fires: (timer, state) => canTimerMatter(timer, state, bounds),
      firesText: checkQuorum ? lastLeaseText : `${lastLeaseText}; a leader that looks whether it still has a quorum`,
    },
    before: scriptedEvents,
    // Dead messages can no longer have an effect, so dropping them saves states.
    dead: (message, from, state) => isIrrelevant(message, from, state),
  }
}

function isWithin(state: MultiPaxosState, bounds: MultiPaxosBounds): boolean {
  const { promised, round: heartbeatRound, role, highestRoundSeen: highestBallotSeen, compacted, log } = state
  if (!isWithinEntries(compacted + log.length, bounds)) return false
  if (promised.round > bounds.ballots) return false
  // A leader begins its first heartbeat round with its ballot, even if all heartbeats are dropped.
  if (heartbeatRound > Math.max(1, bounds.rounds)) return false
  // A canvasser is about to start the ballot after the highest that it has seen.
  return role !== 'canvasser' || highestBallotSeen < bounds.ballots
}

/** The search fires a timer only if that can have an effect within the bounds. */
function canTimerMatter(timer: string, { role, promised }: MultiPaxosState, bounds: MultiPaxosBounds): boolean {
  // When the `lease` timer fires, a server stops trusting its leader, and may support a later ballot. After the last
  // ballot that changes nothing.
  if (timer === 'lease') return promised.round < bounds.ballots
  // A leader uses its election timer only to check that it still has a quorum.
  if (timer === 'election' && role === 'leader') return bounds.checkQuorum
  return true
}

/** Tells the user that the search leaves out the `lease` timeouts of the last ballot. */
const lastLeaseText = 'a member that no longer hears the leader of the last ballot: nothing comes of it'

/**
 * The model for `synod explore`. Each bound is a flag. The numbers after its text are its default, minimum and maximum.
 */
export const explorableMultiPaxos: Explorable = describeModel({
  name: 'multi-paxos',
  description: "Multi-Paxos, as Synod's servers run it",
  bounds: {
    servers: integer('Number of servers', 3, 1, 5),
    ballots: integer('Highest ballot round', 2, 1, 9999),
    rounds: integer(
      'Heartbeat rounds per leader, the first at the start of its ballot; 0: all heartbeats are lost',
      0,
      0,
      9,
    ),
    alpha: integer('Number of slots that may be open at once', 2, 1, 9),
    elections: integer('Total number of election timeouts', 2, 1, 15),
    proposals: integer('Number of commands, each proposed once', 0, 0, 8),
    transfers: integer('Number of leadership transfer requests', 0, 0, 4),
    crashes: integer('Total number of crashes', 0, 0, 15),
    duplicates: integer('Number of messages that may arrive twice', 0, 0, 15),
    canvass: toggle('1: canvass for support before starting a ballot, like Pre-Vote'),
    checkQuorum: toggle('1: a leader without a quorum steps down'),
    lateDisk: toggle('1: disk syncs may complete late or never'),
    reads: integer('Number of reads, each requested once; each takes a round', 0, 0, 4),
    change: changeBound,
    begin: integer(
      'Start after a predefined run from lab/multi-paxos/multi-paxos-beginnings.ts; 0: from the initial state',
      0,
      0,
      beginnings.length,
    ),
    ...featureBounds,
  },
  space: (bounds) => new ActorSpace(multiPaxosModel(bounds)),
})
