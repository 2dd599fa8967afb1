import { simpleMembership, type NodeId } from '../../core/index.ts'
import { ActorSpace, describeModel, integer, toggle, type Explorable, type System } from '../../explorer/index.ts'
import {
  defaultRaftOptions,
  isIrrelevant,
  Raft,
  type Durable,
  type Message,
  type RaftEnvironment,
  type RaftOptions,
  type RaftState,
} from '../../protocols/raft/index.ts'
import { nodeNames } from '../simulation/node-names.ts'
import { beginnings } from './raft-beginnings.ts'
import { raftInputs, type RaftInputs } from './raft-inputs.ts'
import {
  changeBound,
  featureBounds,
  damageOf,
  entriesText,
  isWithinEntries,
  withLinks,
  type EngineFeatures,
} from '../log-engine/model/engine-bounds.ts'
import { engineProperties } from '../log-engine/model/engine-properties.ts'
import { enginePast, type AsksReads, type EnginePast } from '../log-engine/model/engine-past.ts'
import { majorityOverruled, raftProperties, raftSteps } from './raft-properties.ts'

/** The limits within which the model checker explores Raft. */
export interface RaftBounds extends RaftInputs, EngineFeatures {
  readonly servers: number
  /** The highest term. */
  readonly terms: number
  /** Rounds of heartbeats or reads per leader. Appending its first entry counts as one. */
  readonly rounds: number
  /** The total number of crashes. */
  readonly crashes: number
  /** The number of deliveries that may leave a duplicate in flight. */
  readonly duplicates: number
  /** The total number of election timeouts on all servers. */
  readonly elections: number
  /** If true, a candidate first asks whether it could win, before it starts a term. */
  readonly preVote: boolean
  /** If true, a leader steps down when it no longer hears from a quorum. */
  readonly checkQuorum: boolean
  /** If true, a sync is a separate event. Otherwise records are durable immediately. */
  readonly lateDisk: boolean
  /** Merges states that differ only in server names. */
  readonly symmetric: boolean
  /** The number of entries in a snapshot that all servers start with. */
  readonly behind: number
  /** Sends at most one entry per message. */
  readonly oneEntry: boolean
  /** Also delivers messages that can no longer have an effect. */
  readonly dead: boolean
  /** Selects the scripted run in `beginnings` that precedes the search, counting from 1, or 0 for none. */
  readonly begin: number
  /**
   * If true, a follower that rejects a request of an earlier term repeats that request's round in its response. Members
   * of earlier releases do this, and may run in one cluster with today's.
   */
  readonly oldRejections?: boolean
}

/** The defaults of most searches. */
export const plainRaft: Omit<RaftBounds, 'servers' | 'terms' | 'rounds' | 'elections' | 'proposals'> = {
  crashes: 0,
  duplicates: 0,
  reads: 0,
  change: 0,
  snapshots: 0,
  preVote: false,
  checkQuorum: false,
  lateDisk: false,
  symmetric: false,
  behind: 0,
  oneEntry: false,
  dead: false,
  begin: 0,
}

/**
 * The scenario of Figure 8 in the Raft paper takes this many terms. The goal of reaching it (`majorityOverruled`) is
 * added only to searches with enough terms, because the others would just report it as missed.
 */
const figure8Terms = 4

/**
 * Describes Raft to the model checker, which explores every order of its events within the bounds. The servers run the
 * production class as a real server does, except for the forwarding of commands.
 */
export function raftModel(bounds: RaftBounds): System<Raft, RaftEnvironment & AsksReads, EnginePast> {
  const nodes = nodeNames(bounds.servers)
  const { preVote, checkQuorum, terms, rounds, elections, crashes, duplicates, lateDisk, symmetric } = bounds
  const maxMessageBytes = bounds.oneEntry ? 1 : defaultRaftOptions.maxMessageBytes
  const options: RaftOptions = { ...defaultRaftOptions, preVote, checkQuorum, maxMessageBytes }

  // A search may begin after a scripted run. `before` are that script's events. To keep the search small, the script
  // may also name events that the search must not try (`excluded`).
  const { events: before = [], excluded } = beginnings[bounds.begin - 1] ?? {}

  // The ways in which a disk may lose records. Undefined if the bounds allow no damage.
  const damage = damageOf(nodes, bounds)

  const Engine = bounds.oldRejections === true ? RaftWithOldRejections : Raft
  const make = (env: RaftEnvironment): Raft => new Engine(withLinks(env, bounds), options)

  const properties = [...raftProperties, ...engineProperties(make, bounds)]
  if (terms >= figure8Terms) properties.push(majorityOverruled)

  return {
    nodes,
    make,
    // The properties need to know about earlier events. So the model checker records each call of these methods of a
    // server's environment, and `history` below accumulates those calls.
    abilities: ['decide', 'led', 'readable', 'unreadable', 'reconfigured', 'install', 'asked', 'askedLeader'],
    bootstrap: (raft) => bootstrap(raft, nodes, bounds.behind),
    // The messages in flight have no order.
    network: 'set',
    symmetric,
    // These fields hold sorted lists of servers, which are sorted again when symmetry renames the servers.
    sets: ['voters', 'outgoing', 'learners', 'learnersNext'],
    sync: lateDisk ? 'event' : 'at once',
    history: enginePast,
    properties,
    steps: raftSteps,
    bounds: {
      crashes,
      duplicates,
      ...(damage && { damage }),
      ...(excluded && { excluded }),
      // How often each timer may fire. With `repair`, a server with a damaged disk asks its peers again for what it
      // lost.
      timeouts: { election: elections, repair: bounds.retries ?? 0 },
      inputs: raftInputs(nodes, bounds),
      // The search stops at a server that is beyond the bounds.
      within: ({ currentTerm, round, compacted, log }) =>
        currentTerm <= terms && round <= rounds && isWithinEntries(compacted.index + log.length, bounds),
      // Without `checkQuorum`, a leader's election timer has no effect, so the search does not let it fire. The two
      // texts below tell the user what the search has left out.
      ...(!checkQuorum && {
        fires: (timer: string, { role }: RaftState) => timer !== 'election' || role !== 'leader',
        firesText: 'a leader that looks whether it still has a quorum: nothing comes of it',
      }),
      withinText: `term ${terms} or ${rounds} rounds${entriesText(bounds)}`,
    },
    before,
    // Dead messages can no longer have an effect, so dropping them saves states.
    ...(!bounds.dead && { dead: (message, from, state) => isIrrelevant(message, from, state) }),
  }
}

/**
 * Behaves like earlier releases, with which today's leaders must be safe. A leader numbers its rounds of requests, and
 * a response names the round that it answers. When this follower rejects a request of an earlier term, it names that
 * old request's round. The leader of the current term must not take that for a response to its own round of that
 * number.
 */
class RaftWithOldRejections extends Raft {
  override receive(message: Message, from: NodeId): void {
    const { currentTerm: term } = this.state
    const isFromLeader = message.type === 'appendEntries' || message.type === 'installSnapshot'
    if (!isFromLeader || message.term >= term || this.status.repairing) {
      super.receive(message, from)
      return
    }

    // A rejection at index 0 is Raft's way of telling an outdated leader the current term. Today's followers send the
    // same message, but with round 0.
    const rejection = { prevLogIndex: 0, conflictTerm: undefined, conflictIndex: 1 }
    this.env.send(from, { type: 'appended', term, matchIndex: 0, rejection, round: message.round })
  }
}

/** Returns a server's first record: the initial membership, within a snapshot of `behind` entries unless that is 0. */
function bootstrap(raft: Raft, nodes: readonly string[], behind: number): Durable[] {
  const membership = simpleMembership(nodes)
  const initialRecord = raft.bootstrap(membership)
  if (behind === 0) return [initialRecord]

  const index = behind
  const term = 0
  const snapshot = { index, term, membership }
  return [
    {
      type: 'checkpoint',
      currentTerm: 0,
      votedFor: undefined,
      last: { index, term },
      snapshot,
      memberships: [{ index, membership }],
      repair: undefined,
    },
  ]
}

/** The model for `synod explore`. */
export const explorableRaft: Explorable = describeModel({
  name: 'raft',
  description: "Raft, as Synod's servers run it",
  bounds: {
    servers: integer('Number of servers', 3, 1, 5),
    terms: integer('Highest term', 1, 1, 9),
    rounds: integer('Rounds of heartbeats or reads per leader; appending its first entry counts as one', 1, 1, 9),
    elections: integer('Total number of election timeouts', 2, 1, 15),
    proposals: integer('Number of commands, each proposed once', 1, 0, 8),
    reads: integer('Number of reads, each requested once', 0, 0, 4),
    change: changeBound,
    snapshots: integer('Total number of snapshots', 0, 0, 4),
    crashes: integer('Total number of crashes', 0, 0, 15),
    duplicates: integer('Number of messages that may arrive twice', 0, 0, 15),
    preVote: toggle('1: enable Pre-Vote'),
    checkQuorum: toggle('1: a leader without a quorum steps down'),
    symmetry: toggle('1: merge states that differ only in server names'),
    lateDisk: toggle('1: disk syncs may complete late or never'),
    behind: integer('Number of entries in a snapshot that all servers start with', 0, 0, 99),
    oneEntry: toggle('1: send at most one entry per message'),
    dead: toggle('1: also deliver messages that can no longer have an effect'),
    begin: integer(
      'Start after a predefined run from lab/raft/raft-beginnings.ts; 0: from the initial state',
      0,
      0,
      beginnings.length,
    ),
    transfers: integer('Number of leadership transfer requests', 0, 0, 4),
    ...featureBounds,
    oldRejections: toggle("1: reject an earlier term's request with its round, as earlier releases do"),
  },
  space: ({ symmetry, ...bounds }) => new ActorSpace(raftModel({ ...bounds, symmetric: symmetry })),
})
