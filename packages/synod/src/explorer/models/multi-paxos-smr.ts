import type { Model, ModelRenaming } from '../model.ts'
import { permutations } from '../symmetry.ts'
import {
  becomeLeader,
  handleAcceptReplies,
  handleAsFollower,
  handlePrepareReplies,
  takeRequest,
} from './multi-paxos-smr-actions.ts'
import type { Clients, Command, Instance, Message, Replica } from './multi-paxos-smr-state.ts'

// A port of the specification MultiPaxos-SMR from the TLA+ examples, for comparing state counts with those of TLC, the
// model checker of TLA+. The field names are the specification's, in which `bal` is short for ballot.
//
// A state consists of the replicas (`processes`), the clients (`shared`), and every message that was ever sent. This
// file defines the initial state, and offers each replica's actions. Their functions return undefined if the action is
// not enabled.

export interface MultiPaxosBounds {
  readonly replicas: number
  readonly writes: number
  readonly reads: number
  /** The highest ballot, counting from 1. */
  readonly maxBallot: number
}

/**
 * MultiPaxos-SMR from the TLA+ examples: a replicated register whose clients send each command once. It uses symmetry
 * reduction over the replicas. A leader handles all replies in one step, and each ballot is prepared once.
 */
export function multiPaxosSmr({
  replicas,
  writes,
  reads,
  maxBallot,
}: MultiPaxosBounds): Model<Replica, Clients, Message> {
  const commands = [...commandNames('write', writes), ...commandNames('read', reads)]
  const majority = Math.floor(replicas / 2) + 1

  // An instance is a slot of a replica's log. There is one for each command.
  const empty: Instance = { status: 'empty', command: undefined, voted: { ballot: 0, command: undefined } }
  const fresh: Replica = {
    leader: undefined,
    value: undefined,
    commitUpTo: 0,
    balPrepared: 0,
    balMaxKnown: 0,
    instances: commands.map(() => empty),
    done: false,
  }

  return {
    initial: [
      {
        processes: Array.from({ length: replicas }, () => fresh),
        shared: { pending: commands, observed: [] },
        messages: [],
      },
    ],
    // `take` declares each action that is enabled in this state, with its name and its effect.
    actions(state, take) {
      const { pending, observed } = state.shared
      // Every command has been requested and answered, which makes two observed events each.
      const isOver = pending.length === 0 && observed.length === 2 * commands.length

      for (const [i, replica] of state.processes.entries()) {
        if (replica.done) continue
        if (isOver) {
          take(`${i} is done`, { process: [i, { ...replica, done: true }] })
          continue
        }

        for (let ballot = replica.balMaxKnown + 1; ballot <= maxBallot; ballot++) {
          const change = becomeLeader(state, i, ballot)
          if (change !== undefined) take(`${i} campaigns in ${ballot}`, change)
        }

        for (const message of state.messages) {
          const change = handleAsFollower(replica, i, message)
          if (change !== undefined) take(`${i} receives ${message.type}`, change)
        }

        const finishPreparing = handlePrepareReplies(state, i, majority)
        if (finishPreparing !== undefined) take(`${i} is prepared`, finishPreparing)

        const propose = takeRequest(state, i)
        if (propose !== undefined) take(`${i} takes a request`, propose)

        const commit = handleAcceptReplies(state, i, majority)
        if (commit !== undefined) take(`${i} commits`, commit)
      }
    },
    // The first permutation is the one that changes nothing.
    symmetry: permutations(replicas).slice(1).map(renaming),
  }
}

function commandNames(kind: string, count: number): Command[] {
  return Array.from({ length: count }, (_, i) => `${kind} ${i + 1}`)
}

/** Renames each replica i to `order[i]`, for symmetry reduction. */
function renaming(order: readonly number[]): ModelRenaming<Replica, Clients, Message> {
  const renamed = (replica: number): number => order[replica] ?? replica
  // One function for each place in which a replica's number can occur. The clients' shared state has none.
  return {
    number: renamed,
    process: (replica) => (replica.leader === undefined ? replica : { ...replica, leader: renamed(replica.leader) }),
    shared: (shared) => shared,
    message: (message) => ('source' in message ? { ...message, source: renamed(message.source) } : message),
  }
}
