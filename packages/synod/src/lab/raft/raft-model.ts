import { simpleMembership } from '../../core/index.ts'
import type { System } from '../../explorer/index.ts'
import {
  defaultRaftOptions,
  isIrrelevant,
  Raft,
  type Durable,
  type RaftEnvironment,
  type RaftOptions,
  type RaftState,
} from '../../protocols/raft/index.ts'
import { nodeNames } from '../simulation/node-names.ts'
import { beginnings } from './raft-beginnings.ts'
import { raftInputs } from './raft-inputs.ts'
import { damageOf, entriesText, isWithinEntries, withLinks } from '../log-engine/model/engine-bounds.ts'
import { engineProperties } from '../log-engine/model/engine-properties.ts'
import { enginePast, type AsksReads, type EnginePast } from '../log-engine/model/engine-past.ts'
import type { RaftBounds } from './raft-bounds.ts'
import { majorityOverruled, raftProperties } from './raft-properties.ts'
import { raftSteps } from './step-properties.ts'

/**
 * The scenario of Figure 8 in the Raft paper takes this many terms. The goal of reaching it (`majorityOverruled`) is
 * added only to searches with enough terms, because the others would just report it as missed.
 */
const figure8Terms = 4

/**
 * Describes Raft to the model checker, which explores every order of its events within the bounds. The servers run the
 * production class as a real server does, except for the forwarding of commands.
 *
 * Most bounds are upper limits: on the term, on a leader's `rounds` of messages, and on the total numbers of election
 * timeouts (`elections`), crashes and duplicated messages.
 */
export function raftModel(bounds: RaftBounds): System<Raft, RaftEnvironment & AsksReads, EnginePast> {
  const nodes = nodeNames(bounds.servers)
  const { preVote, checkQuorum, terms, rounds, elections, crashes, duplicates, lateDisk, symmetric } = bounds
  // A message always has room for one entry, however low the limit.
  const maxMessageBytes = bounds.oneEntry ? 1 : defaultRaftOptions.maxMessageBytes
  const options: RaftOptions = { ...defaultRaftOptions, preVote, checkQuorum, maxMessageBytes }

  // A search may begin after a scripted run. `bounds.begin` selects the script, counting from 1, and 0 selects none.
  // `before` are the script's events. To keep the search small, `excluded` names events that it must not try.
  const { events: before = [], excluded } = beginnings[bounds.begin - 1] ?? {}

  // The ways in which a disk may lose records. Undefined if the bounds allow no damage.
  const damage = damageOf(nodes, bounds)

  // `withLinks` makes the environment report slow links, if the bounds ask for that.
  const make = (env: RaftEnvironment): Raft => new Raft(withLinks(env, bounds), options)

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
    // With symmetry, states that differ only in the servers' names count as one.
    symmetric,
    // These fields hold sorted lists of servers, which are sorted again when symmetry renames the servers.
    sets: ['voters', 'outgoing', 'learners', 'learnersNext'],
    // With a late disk, each sync is an event of its own, so a crash can come before it.
    sync: lateDisk ? 'event' : 'at once',
    history: enginePast,
    properties,
    steps: raftSteps,
    bounds: {
      crashes,
      duplicates,
      ...(damage && { damage }),
      ...(excluded && { excluded }),
      timeouts: { election: elections },
      inputs: raftInputs(nodes, bounds),
      // The search stops at a server that is beyond the bounds.
      within: ({ currentTerm, round, compacted, log }) =>
        currentTerm <= terms && round <= rounds && isWithinEntries(compacted.index + log.length, bounds),
      // Without `checkQuorum`, a leader's election timer has no effect, so the search does not let it fire.
      // `firesText` and `withinText` tell the user what `fires` and `within` have left out.
      ...(!checkQuorum && {
        fires: (timer: string, { role }: RaftState) => timer !== 'election' || role !== 'leader',
        firesText: 'a leader that looks whether it still has a quorum: nothing comes of it',
      }),
      withinText: `term ${terms} or ${rounds} rounds${entriesText(bounds)}`,
    },
    before,
    // A message is dead if it can no longer have an effect. Dropping those saves states, unless `bounds.dead` asks to
    // deliver them too.
    ...(!bounds.dead && { dead: (message, from, state) => isIrrelevant(message, from, state) }),
  }
}

/**
 * Returns a server's first record, which holds the initial membership. If `snapshotEntries` is not 0, the record
 * describes a log whose first entries, that many, have already been replaced by a snapshot.
 */
function bootstrap(raft: Raft, nodes: readonly string[], snapshotEntries: number): Durable[] {
  const membership = simpleMembership(nodes)
  const initialRecord = raft.bootstrap(membership)
  if (snapshotEntries === 0) return [initialRecord]

  const index = snapshotEntries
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
