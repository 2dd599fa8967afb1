import * as v from 'valibot'

// The parts of skeletons/raft.mts that a student's solution must keep, because the checks read them. A solution may
// add fields. The names are those of Figure 2 in the Raft paper.

const count = v.pipe(v.number(), v.integer(), v.minValue(0))
const entries = v.array(v.object({ term: count, command: v.nullish(v.unknown(), null) }))

export interface Entry {
  readonly term: number
  readonly command: unknown
}

export interface State {
  readonly role: 'follower' | 'candidate' | 'leader'
  readonly currentTerm: number
  readonly votedFor: string | null
  readonly log: readonly Entry[]
  readonly commitIndex: number
  readonly matchIndex: Readonly<Record<string, number>>
}

export type Message = { readonly term: number } & (
  | { readonly type: 'RequestVote'; readonly lastLogIndex: number; readonly lastLogTerm: number }
  | { readonly type: 'RequestVoteReply'; readonly voteGranted: boolean }
  | {
      readonly type: 'AppendEntries'
      readonly prevLogIndex: number
      readonly prevLogTerm: number
      readonly entries: readonly Entry[]
      readonly leaderCommit: number
    }
  | { readonly type: 'AppendEntriesReply'; readonly success: boolean; readonly matchIndex: number }
)

/** Validates a node's state, and copies the fields that the checks read. */
export const stateShape: v.GenericSchema<unknown, State> = v.object({
  role: v.picklist(['follower', 'candidate', 'leader']),
  currentTerm: count,
  votedFor: v.nullish(v.string(), null),
  log: entries,
  commitIndex: count,
  matchIndex: v.record(v.string(), count),
})

export const messageShape: v.GenericSchema<unknown, Message> = v.variant('type', [
  v.looseObject({ type: v.literal('RequestVote'), term: count, lastLogIndex: count, lastLogTerm: count }),
  v.looseObject({ type: v.literal('RequestVoteReply'), term: count, voteGranted: v.boolean() }),
  v.looseObject({
    type: v.literal('AppendEntries'),
    term: count,
    prevLogIndex: count,
    prevLogTerm: count,
    entries,
    leaderCommit: count,
  }),
  v.looseObject({ type: v.literal('AppendEntriesReply'), term: count, success: v.boolean(), matchIndex: v.number() }),
])

/**
 * The term of the entry at this index, counted from 1. Returns 0 for index 0, and undefined beyond the end of the log.
 */
export function termAt({ log }: State, index: number): number | undefined {
  return index === 0 ? 0 : log[index - 1]?.term
}

/** The number of entries at the start of both lists that are equal. */
export function commonLength(a: readonly Entry[], b: readonly Entry[]): number {
  const firstDifference = a.findIndex(({ term, command }, i) => b[i]?.term !== term || !isEqual(b[i].command, command))
  return firstDifference < 0 ? a.length : firstDifference
}

function isEqual(a: unknown, b: unknown): boolean {
  return a === b || JSON.stringify(a) === JSON.stringify(b)
}

export function logText(log: readonly Entry[]): string {
  return log.length === 0 ? 'an empty log' : `a log with the terms [${log.map(({ term }) => term).join(' ')}]`
}

export function stateText({ role, currentTerm, votedFor, log, commitIndex }: State): string {
  return `${role} in term ${currentTerm}, votedFor ${votedFor}, commitIndex ${commitIndex}, ${logText(log)}`
}
