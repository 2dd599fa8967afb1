import type { Model, ModelState, Take } from '../model.ts'
import { majorities, upTo } from './quorums.ts'

/** The acceptor's last vote. Its ballot is -1 if the acceptor has not voted. */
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

type State = ModelState<Acceptor, null, Message>

export interface LamportPaxosBounds {
  readonly acceptors: number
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
        for (const value of upTo(values - 1))
          for (let times = waysToPropose(state, ballot, value, quorums); times > 0; times--)
            take(`2a in ${ballot}, value ${value}`, { sends: [{ type: '2a', ballot, value }] })
      }

      for (const message of state.messages) respond(state, message, take)
    },
    properties: [
      { kind: 'always', name: 'agreement', broken: disagreement(acceptors) },
      { kind: 'sometimes', name: 'a value is chosen', seen: (state) => chosen(state, acceptors).length > 0 },
    ],
  }
}

/** Takes the action of each acceptor that can respond to a message: a promise for a 1a, or a vote for a 2a. */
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
 * Returns in how many ways phase 2a may propose a value, or 0 if it may not. The count matters because TLC, whose
 * numbers we reproduce, generates a successor for each way. A quorum of promises contributes one way for each of its
 * highest votes that is for the value, or a single way if it has not voted.
 */
function waysToPropose({ messages }: State, ballot: number, value: number, quorums: readonly number[][]): number {
  const promises = messages.filter((message) => message.type === '1b' && message.ballot === ballot)
  let ways = 0
  for (const quorum of quorums) {
    const quorumPromises = promises.filter((message) => message.type === '1b' && quorum.includes(message.acceptor))
    if (quorumPromises.length < quorum.length) continue

    const votes = quorumPromises.flatMap((message) =>
      message.type === '1b' && message.vote.ballot >= 0 ? [message.vote] : [],
    )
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

function disagreement(acceptors: number): (state: State) => string | undefined {
  return (state) => {
    const values = chosen(state, acceptors)
    return values.length > 1 ? `${values.join(' and ')} are both chosen` : undefined
  }
}
