/**
 * Raft, from "In Search of an Understandable Consensus Algorithm" (Ongaro and Ousterhout 2014), Figure 2 and §5.
 * Fill in the methods, one stage at a time. To check your work, run: npx synod exercise raft FILE
 *
 *     Stage 1  Elections        §5.1, §5.2
 *     Stage 2  Replication      §5.3, §5.4.1
 *     Stage 3  Persistence      Figure 2, "Persistent state"
 *     Stage 4  The commit rule  §5.4.2, Figure 8
 *
 * Your class reaches the world only through `env`:
 *
 *     env.self                      the ID of this node; `nodes` lists all IDs, including this one
 *     env.send(to, message)         the message may be lost, delayed, reordered or duplicated
 *     env.setTimer(name, min, max)  calls timeout(name) once, after a random delay in milliseconds;
 *                                   setting a timer again restarts it
 *     env.clearTimer(name)
 *     env.persist(record)           appends a record to the disk; later sends wait until it is durable
 *
 * Keep all mutable data in `state`, as plain objects and arrays. Do not use Math.random, Date, setTimeout or await.
 * The checks read the state and the messages below, so keep their names. You may add fields to both.
 */
import { choose, type NodeId } from 'synod'
import { consensusInvariants, describeProtocol, jsonCommand, raftInvariants } from 'synod/simulator'
import type { Json, ParticipantEnvironment } from 'synod/simulator'

/** `command` is null in a no-op. A new leader may append one, but does not have to. */
type Entry = { term: number; command: Json }

// An RPC is two separate messages. `from` replaces the paper's candidateId and leaderId.
// Index 0 means "before the first entry", and its term is 0.
type RequestVote = { type: 'RequestVote'; term: number; lastLogIndex: number; lastLogTerm: number }
type RequestVoteReply = { type: 'RequestVoteReply'; term: number; voteGranted: boolean }
type AppendEntries = {
  type: 'AppendEntries'
  term: number
  prevLogIndex: number
  prevLogTerm: number
  entries: Entry[]
  leaderCommit: number
}
type AppendEntriesReply = {
  type: 'AppendEntriesReply'
  term: number
  success: boolean
  /**
   * Not in the paper, where a leader knows which request a reply belongs to. On success, this is the request's
   * prevLogIndex + entries.length. On failure it may be any number.
   */
  matchIndex: number
}
type Message = RequestVote | RequestVoteReply | AppendEntries | AppendEntriesReply

type State = {
  role: 'follower' | 'candidate' | 'leader'
  currentTerm: number
  votedFor: NodeId | null
  /** Indexes start at 1, so the entry with index i is log[i - 1]. */
  log: Entry[]
  commitIndex: number
  lastApplied: number
  nextIndex: Record<NodeId, number>
  matchIndex: Record<NodeId, number>
}

/** A record on disk. You may choose another layout. */
type Durable = Partial<State>
type Environment = ParticipantEnvironment<Message, Durable>

export class Raft {
  state: State = {
    role: 'follower',
    currentTerm: 0,
    votedFor: null,
    log: [],
    commitIndex: 0,
    lastApplied: 0,
    nextIndex: {},
    matchIndex: {},
  }
  readonly env: Environment
  readonly nodes: readonly NodeId[]

  constructor(env: Environment, nodes: readonly NodeId[]) {
    this.env = env
    this.nodes = nodes
  }

  /** After a restart, this is called with each persisted record, oldest first. It must not use `env`. */
  restore(record: Durable): void {
    // Stage 3: rebuild the persistent state. Call env.persist wherever you change it, before env.send.
  }

  /** Called at every start, after `restore`. */
  start(): void {
    // Stage 1: set the election timer, to between 150 and 300 ms.
  }

  timeout(timer: string): void {
    // Stage 1: start an election. As leader, send heartbeats every 50 ms instead.
    // Stage 2: send each follower the entries that it lacks.
  }

  /** A client's command. Returns true if this node is the leader and has appended it, and false otherwise. */
  propose(command: Json): boolean {
    // Stage 2
    return false
  }

  receive(message: Message, from: NodeId): void {
    // Stage 1: handle a term that is higher than yours.
    switch (message.type) {
      case 'RequestVote':
        return this.onRequestVote(message, from)
      case 'RequestVoteReply':
        return this.onRequestVoteReply(message, from)
      case 'AppendEntries':
        return this.onAppendEntries(message, from)
      case 'AppendEntriesReply':
        return this.onAppendEntriesReply(message, from)
    }
  }

  onRequestVote(request: RequestVote, from: NodeId): void {
    // Stage 1: grant or refuse your vote.
    // Stage 2: compare the candidate's log with yours.
  }

  onRequestVoteReply(reply: RequestVoteReply, from: NodeId): void {
    // Stage 1: count the votes, and become leader.
    // Stage 2: initialize nextIndex and matchIndex.
  }

  onAppendEntries(request: AppendEntries, from: NodeId): void {
    // Stage 1: follow the leader, or reject an outdated one. Reply in both cases.
    // Stage 2: check your log against the request, store the entries, and advance commitIndex.
  }

  onAppendEntriesReply(reply: AppendEntriesReply, from: NodeId): void {
    // Stage 2: update nextIndex and matchIndex, and advance commitIndex.
    // Stage 4: take care with entries from earlier terms.
  }

  /** Passes the committed entries to the state machine. Call this whenever commitIndex has advanced. */
  applyCommitted(): void {
    const { state, env } = this
    for (const { term, command } of state.log.slice(state.lastApplied, state.commitIndex)) {
      state.lastApplied++
      env.decide(state.lastApplied, term, command === null ? undefined : jsonCommand(command))
    }
  }
}

/** Lets `npx synod simulate FILE` and `npx synod explore FILE` run your class. */
export const subject = describeProtocol({
  name: 'my-raft',
  make: (env: Environment, nodes: readonly NodeId[]) => new Raft(env, nodes),
  pace: 300,
  decidesOnce: false,
  inputs: { propose: (stream) => choose(stream, 1_000_000) },
  invariants: [
    ...consensusInvariants,
    ...raftInvariants((state: State) => ({ ...state, isLeader: state.role === 'leader' })),
  ],
})
