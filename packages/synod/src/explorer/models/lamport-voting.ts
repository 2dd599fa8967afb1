import type { Model, ModelRenaming, ModelState, Take } from '../model.ts'
import { permutations } from '../symmetry.ts'
import { majorities, upTo } from './quorums.ts'

interface Vote {
  readonly ballot: number
  readonly value: number
}

interface Acceptor {
  /** The highest ballot that the acceptor has entered, or -1. The name is the specification's. */
  readonly maxBal: number
  /** Sorted by ballot, with at most one vote per ballot. */
  readonly votes: readonly Vote[]
}

/** `processes` holds the acceptors. There is no shared state, and there are no messages. */
type State = ModelState<Acceptor, null, never>

export interface VotingBounds {
  readonly acceptors: number
  /** The number of values that acceptors can vote for. They are numbered from 0. */
  readonly values: number
  /** The highest ballot, counting from 0. */
  readonly maxBallot: number
  /** Merges states that differ only in how the acceptors and the values are numbered. */
  readonly symmetric?: boolean
}

/**
 * Lamport's Voting, the specification that Paxos implements. Acceptors see each other's votes directly. A value is
 * _chosen_ once a majority has voted for it in one ballot. An acceptor votes only for a value that is _safe_, which
 * means that no other value was or can still be chosen in a lower ballot.
 */
export function lamportVoting({ acceptors, values, maxBallot, symmetric }: VotingBounds): Model<Acceptor, null, never> {
  const quorums = majorities(acceptors)

  // Declares an action for each value that acceptor i may vote for in this ballot.
  const takeVotes = (
    state: State,
    i: number,
    acceptor: Acceptor,
    ballot: number,
    take: Take<Acceptor, null, never>,
  ): void => {
    for (const value of upTo(values - 1)) {
      if (isContested(state, ballot, value)) continue
      if (!quorums.some((quorum) => showsSafe(state, quorum, ballot, value))) continue

      const votes = [...acceptor.votes, { ballot, value }].toSorted((a, b) => a.ballot - b.ballot)
      take(`${i} votes for ${value} in ${ballot}`, { process: [i, { maxBal: ballot, votes }] })
    }
  }

  return {
    initial: [
      { processes: Array.from({ length: acceptors }, () => ({ maxBal: -1, votes: [] })), shared: null, messages: [] },
    ],
    // `take` declares each action that is enabled in this state. `process: [i, next]` gives acceptor i a new state.
    actions(state, take) {
      for (const [i, acceptor] of state.processes.entries()) {
        for (const ballot of upTo(maxBallot)) {
          if (ballot > acceptor.maxBal)
            take(`${i} enters ballot ${ballot}`, { process: [i, { ...acceptor, maxBal: ballot }] })

          // An acceptor votes once per ballot, and never in a ballot below the one that it has entered.
          const mayVote = ballot >= acceptor.maxBal && valueAt(acceptor, ballot) === undefined
          if (mayVote) takeVotes(state, i, acceptor, ballot, take)
        }
      }
    },
    properties: [
      {
        kind: 'always',
        name: 'agreement',
        broken: (state) => {
          const chosen = upTo(values - 1).filter((value) =>
            upTo(maxBallot).some((ballot) => isChosen(state, quorums, ballot, value)),
          )
          return chosen.length > 1 ? `${chosen.join(' and ')} are both chosen` : undefined
        },
      },
    ],
    ...(symmetric === true && { symmetry: renamings(acceptors, values) }),
  }
}

/** Returns the value for which the acceptor has voted in this ballot, or undefined if it has not. */
function valueAt({ votes }: Acceptor, ballot: number): number | undefined {
  return votes.find((vote) => vote.ballot === ballot)?.value
}

/** Whether some acceptor has voted for another value in this ballot. */
function isContested({ processes }: State, ballot: number, value: number): boolean {
  return processes.some((acceptor) => {
    const voted = valueAt(acceptor, ballot)
    return voted !== undefined && voted !== value
  })
}

/** Whether all acceptors of some quorum have voted for the value in this ballot. */
function isChosen({ processes }: State, quorums: readonly number[][], ballot: number, value: number): boolean {
  return quorums.some((quorum) =>
    processes.every((acceptor, i) => !quorum.includes(i) || valueAt(acceptor, ballot) === value),
  )
}

/**
 * Whether a quorum shows that the value is safe. All its acceptors must have entered the ballot. If any has voted in a
 * lower ballot, the highest such vote must be for this value.
 */
function showsSafe({ processes }: State, quorum: readonly number[], ballot: number, value: number): boolean {
  const members = processes.filter((_, i) => quorum.includes(i))
  if (members.some(({ maxBal }) => maxBal < ballot)) return false

  const votedBallots = members.flatMap(({ votes }) => votes.map((vote) => vote.ballot))
  const earlierBallots = votedBallots.filter((voted) => voted < ballot)
  if (earlierBallots.length === 0) return true

  const highest = Math.max(...earlierBallots)
  return members.some((acceptor) => valueAt(acceptor, highest) === value)
}

/**
 * Lists every way to renumber the acceptors and the values, except the one that changes nothing. In a renaming,
 * `number` gives an acceptor's new index, and the other functions rewrite the parts of the state.
 */
function renamings(acceptors: number, values: number): ModelRenaming<Acceptor, null, never>[] {
  const all = permutations(acceptors).flatMap((order) =>
    permutations(values).map((valueOrder): ModelRenaming<Acceptor, null, never> => ({
      number: (acceptor) => order[acceptor] ?? acceptor,
      process: ({ maxBal, votes }) => ({
        maxBal,
        votes: votes.map(({ ballot, value }) => ({ ballot, value: valueOrder[value] ?? value })),
      }),
      shared: (shared) => shared,
      message: (message) => message,
    })),
  )
  // The first renaming is the identity.
  return all.slice(1)
}
