import type { NodeId } from 'synod/internal/core'
import { among, type Filter, type Script } from '../script.ts'
import { commonLength, type Message, type State } from './contract.ts'

// The building blocks of the scripts that test a student's Raft. Correct solutions differ in the messages that they
// send: some append no-ops, send batches, or wait for the next heartbeat. So each move runs until the nodes reach a
// certain state, instead of counting messages.
//
// `script.run` lets time pass at the nodes in `clocks`, and delivers the messages that match `network`, until `until`
// returns true. If that never happens, the script fails, and the student sees `otherwise` and `hint`. The filter
// `among('a', 'b')` matches all messages within that group of nodes.

export type RaftScript = Script<State, Message>

/** Selects the vote requests and their replies between these nodes. */
export function votesAmong(...ids: NodeId[]): Filter<Message> {
  return (envelope) => among(...ids)(envelope) && envelope.message.type.startsWith('RequestVote')
}

/** Runs until a node times out and starts an election. Its vote requests are sent, but not yet delivered. */
export function campaign(script: RaftScript, id: NodeId): void {
  const { currentTerm } = script.state(id)
  script.run({
    clocks: [id],
    until: () => script.sent(id, 'RequestVote').some(({ message }) => message.term > currentTerm),
    otherwise: `${id} did not start an election.`,
    hint: 'A follower or candidate always has an election timer running: set it in start, and again after each timeout or loss of leadership. When it fires, increment currentTerm, vote for yourself, and send RequestVote to the others (§5.2).',
  })
}

/** Lets a node stand for election until `voters` have elected it. Nobody receives its AppendEntries yet. */
export function elect(script: RaftScript, id: NodeId, ...voters: NodeId[]): void {
  script.run({
    clocks: [id],
    network: votesAmong(id, ...voters),
    until: () => script.state(id).role === 'leader',
    otherwise: `${id} did not become leader, although it was the only candidate and could reach ${voters.join(' and ')}.`,
    hint: 'A node grants its vote if it has not voted in that term. A candidate with a majority of votes, including its own, becomes leader. Otherwise it times out and tries the next term (§5.2).',
  })
}

/** Runs until the old leader `id` steps down, because its heartbeats reach a `peer` that knows a later term. */
export function depose(script: RaftScript, id: NodeId, peer: NodeId): void {
  script.run({
    clocks: [id],
    network: among(id, peer),
    until: () => script.state(id).role !== 'leader',
    otherwise: `${id} is still a leader, although it can reach ${peer}, which is in a later term.`,
    hint: 'Reply to an outdated AppendEntries with success: false and your own term, so that its sender steps down (§5.1).',
  })
}

const replicationHint =
  'A leader sends each follower the entries from nextIndex on, and keeps resending them. After a success it updates matchIndex and nextIndex, and after a rejection it lowers nextIndex (§5.3).'

/** Runs until the leader knows that the followers have its whole log. */
export function replicate(script: RaftScript, leader: NodeId, ...followers: NodeId[]): void {
  const { log } = script.state(leader)
  const runOptions = { clocks: [leader], network: among(leader, ...followers), hint: replicationHint }

  for (const id of followers) {
    // Wait in two steps, so that a failure says whether the follower or the leader is stuck.
    script.run({
      ...runOptions,
      until: () => commonLength(log, script.state(id).log) === log.length,
      otherwise: `${id} did not get all entries of its leader ${leader}.`,
    })
    script.run({
      ...runOptions,
      until: () => (script.state(leader).matchIndex[id] ?? 0) >= log.length,
      otherwise: `${id} has all entries, but ${leader}’s matchIndex for it did not reach ${log.length}.`,
    })
  }
}

/**
 * Replicates the leader's log only up to `index`. The network removes all later entries from each request (`alter`), so
 * the follower sees what a leader would send that limits the size of its requests.
 */
export function replicateUpTo(script: RaftScript, index: number, leader: NodeId, follower: NodeId): void {
  script.run({
    clocks: [leader],
    network: among(leader, follower),
    alter: (message) => {
      if (message.type !== 'AppendEntries') return message

      const count = Math.max(0, index - message.prevLogIndex)
      return { ...message, entries: message.entries.slice(0, count) }
    },
    until: () => (script.state(leader).matchIndex[follower] ?? 0) >= index,
    otherwise: `${leader}’s matchIndex for ${follower} did not reach ${index}.`,
    hint: replicationHint,
  })
}

/** Proposes a command, and runs until the leader and the followers have applied it. */
export function commit(script: RaftScript, command: string, leader: NodeId, ...followers: NodeId[]): void {
  script.propose(leader, command)
  replicate(script, leader, ...followers)

  for (const id of [leader, ...followers]) {
    script.run({
      clocks: [leader, ...followers],
      network: among(leader, ...followers),
      until: () => script.decided(id).includes(command),
      otherwise: `${id} did not decide "${command}", although a majority has stored it in the leader’s term.`,
      hint: 'The leader raises commitIndex to the highest index that a majority has, which commits all earlier entries too. Followers learn it from leaderCommit. Every node calls env.decide for each entry up to commitIndex (§5.3).',
    })
  }
}
