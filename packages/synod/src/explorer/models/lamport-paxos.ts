import type { Model, ModelState, Take } from '../model.ts'
import { majorities, upTo } from './quorums.ts'

/** An acceptor's last vote. Before the first one, its ballot is -1 and it has no value. */
interface Vote {
  readonly ballot: number
  readonly value: number | undefined
}

interface Acceptor {
  /** The highest ballot that the acceptor has joined, or -1. The name is the specification's. */
  readonly maxBal: number
  readonly vote: Vote
}

/** The messages are named after their phases: prepare (1a), promise (1b), accept (2a) and accepted (2b). */
type Message =
  | { readonly type: '1a'; readonly ballot: number }
  | { readonly type: '1b'; readonly ballot: number; readonly acceptor: number; readonly vote: Vote }
  | { readonly type: '2a'; readonly ballot: number; readonly value: number }
  | { readonly type: '2b'; readonly ballot: number; readonly acceptor: number; readonly value: number }

/** `processes` holds the acceptors, and `messages` every message that was ever sent. Nothing else is shared. */
type State = ModelState<Acceptor, null, Message>

export interface LamportPaxosBounds {
  readonly acceptors: number
  /** The number of values that may be proposed. They are numbered from 0. */
  readonly values: number
  /** The highest ballot, counting from 0. */
  readonly maxBallot: number
}

/**
 * Lamport's specification of Paxos ("Paxos" in the TLA+ examples). Leaders are not modeled: a 1a may be sent at any
 * time, and a 2a once in each ballot. Sent messages are never removed, so each may be received any number of times.
 */
export function lamportPaxos({ acceptors, values, maxBallot }: LamportPaxosBounds): Model<Acceptor, null, Message> {
  const ballots = upTo(maxBallot)
  const quorums = majorities(acceptors)
  const initialAcceptor: Acceptor = { maxBal: -1, vote: { ballot: -1, value: undefined } }

  return {
    initial: [{ processes: Array.from({ length: acceptors }, () => initialAcceptor), shared: null, messages: [] }],
    // `take` declares each action that is enabled in this state, with its name and its changes.
    actions(state, take) {
      for (const ballot of ballots) {
        take(`1a in ${ballot}`, { sends: [{ type: '1a', ballot }] })

        const isProposed = state.messages.some((message) => message.type === '2a' && message.ballot === ballot)
        if (isProposed) continue

        // This model reproduces the numbers of TLC, the model checker of TLA+. TLC generates the same successor once
        // for each way to justify an action, so the action is declared that many times.
        for (const value of upTo(values - 1)) {
          const ways = waysToPropose(state, ballot, value, quorums)
          for (let way = 0; way < ways; way++)
            take(`2a in ${ballot}, value ${value}`, { sends: [{ type: '2a', ballot, value }] })
        }
      }

      for (const message of state.messages) respond(state, message, take)
    },
    properties: [
      { kind: 'always', name: 'agreement', broken: disagreement(acceptors) },
      { kind: 'sometimes', name: 'a value is chosen', seen: (state) => chosen(state, acceptors).length > 0 },
    ],
  }
}

/**
 * Declares the action of each acceptor that can respond to a message: a promise for a 1a, or a vote for a 2a.
 * `process: [i, next]` gives acceptor i a new state.
 */
function respond(state: State, message: Message, take: Take<Acceptor, null, Message>): void {
  for (const [i, { maxBal, vote }] of state.processes.entries()) {
    const { ballot } = message
    if (message.type === '1a' && ballot > maxBal)
      take(`${i} sends 1b in ${ballot}`, {
        process: [i, { maxBal: ballot, vote }],
        sends: [{ type: '1b', ballot, acceptor: i, vote }],
      })
    if (message.type === '2a' && ballot >= maxBal)
      take(`${i} sends 2b in ${ballot}`, {
        process: [i, { maxBal: ballot, vote: { ballot, value: message.value } }],
        sends: [{ type: '2b', ballot, acceptor: i, value: message.value }],
      })
  }
}

/**
 * Returns in how many ways phase 2a can justify proposing a value, or 0 if it cannot. It needs promises from a whole
 * quorum. If none of those reports a vote, the quorum justifies any value, in one way. Otherwise, each report of a vote
 * for this value in the highest reported ballot is one way.
 */
function waysToPropose({ messages }: State, ballot: number, value: number, quorums: readonly number[][]): number {
  const promises = messages.filter((message) => message.type === '1b').filter((promise) => promise.ballot === ballot)
  let ways = 0
  for (const quorum of quorums) {
    const quorumPromises = promises.filter(({ acceptor }) => quorum.includes(acceptor))
    if (quorumPromises.length < quorum.length) continue

    const votes = quorumPromises.map(({ vote }) => vote).filter((vote) => vote.ballot >= 0)
    const highest = Math.max(...votes.map((vote) => vote.ballot))
    if (votes.length === 0) ways++
    else ways += votes.filter((vote) => vote.ballot === highest && vote.value === value).length
  }
  return ways
}

/** The values for which a majority has voted in one ballot. */
function chosen({ messages }: State, acceptors: number): number[] {
  const values = new Set<number>()
  for (const vote of messages) {
    if (vote.type !== '2b') continue
    const same = messages.filter(
      (other) => other.type === '2b' && other.ballot === vote.ballot && other.value === vote.value,
    )
    if (2 * same.length > acceptors) values.add(vote.value)
  }
  return [...values]
}

/** Returns the check for agreement, which describes the violation if two values are chosen. */
function disagreement(acceptors: number): (state: State) => string | undefined {
  return (state) => {
    const values = chosen(state, acceptors)
    return values.length > 1 ? `${values.join(' and ')} are both chosen` : undefined
  }
}
