import type { NodeId } from 'synod/internal/core'
import { among, type Filter, type Script } from '../script.ts'
import { commonLength, type Message, type State } from './contract.ts'

// The building blocks of Raft's scripts. Each one waits for a state instead of counting messages, so that it works
// whether or not a solution appends no-ops, sends batches, or waits for the next heartbeat.
//
// `script.run` lets time pass at the nodes in `clocks`, and delivers the messages that match `network`, until `until`
// holds. If it never does, the check fails, and shows the student `otherwise` and `hint`.

export type RaftScript = Script<State, Message>

/** Selects the vote requests and their replies between these nodes. */
export function votesAmong(...ids: NodeId[]): Filter<Message> {
  return (envelope) => among(...ids)(envelope) && envelope.message.type.startsWith('RequestVote')
}

/** Lets a node time out. Its requests stay in flight. */
export function campaign(script: RaftScript, id: NodeId): void {
  const { currentTerm } = script.state(id)
  script.run({
    clocks: [id],
    until: () => script.sent(id, 'RequestVote').some(({ message }) => message.term > currentTerm),
    otherwise: `${id} did not start an election.`,
    hint: 'A follower or candidate always has an election timer running: set it in start, and again after each timeout or loss of leadership. When it fires, increment currentTerm, vote for yourself, and send RequestVote to the others (§5.2).',
  })
}

/** Lets a node stand for election until it wins. Nobody receives its AppendEntries yet. */
export function elect(script: RaftScript, id: NodeId, ...voters: NodeId[]): void {
  script.run({
    clocks: [id],
    network: votesAmong(id, ...voters),
    until: () => script.state(id).role === 'leader',
    otherwise: `${id} did not become leader, although it was the only candidate and could reach ${voters.join(' and ')}.`,
    hint: 'A node grants its vote if it has not voted in that term. A candidate with a majority of votes, including its own, becomes leader. Otherwise it times out and tries the next term (§5.2).',
  })
}

/** Lets an old leader send heartbeats to a node that knows a later term. */
export function depose(script: RaftScript, id: NodeId, peer: NodeId): void {
  script.run({
    clocks: [id],
    network: among(id, peer),
    until: () => script.state(id).role !== 'leader',
    otherwise: `${id} is still a leader, although it can reach ${peer}, which is in a later term.`,
    hint: 'Reply to an outdated AppendEntries with success: false and your own term, so that its sender steps down (§5.1).',
  })
}

export const replicationHint =
  'A leader sends each follower the entries from nextIndex on, and keeps resending them. After a success it updates matchIndex and nextIndex, and after a rejection it lowers nextIndex (§5.3).'

/** Runs until the leader knows that the followers have its whole log. */
export function replicate(script: RaftScript, leader: NodeId, ...followers: NodeId[]): void {
  const { log } = script.state(leader)
  const phase = { clocks: [leader], network: among(leader, ...followers), hint: replicationHint }

  for (const id of followers) {
    script.run({
      ...phase,
      until: () => commonLength(log, script.state(id).log) === log.length,
      otherwise: `${id} did not get all entries of its leader ${leader}.`,
    })
    script.run({
      ...phase,
      until: () => (script.state(leader).matchIndex[id] ?? 0) >= log.length,
      otherwise: `${id} has all entries, but ${leader}’s matchIndex for it did not reach ${log.length}.`,
    })
  }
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
