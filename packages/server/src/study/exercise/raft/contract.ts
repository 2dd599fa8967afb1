import * as v from 'valibot'

// In the Raft exercise, a student fills in a skeleton (skeletons/raft.mts), and our checks read the state and the
// messages of the student's nodes. This file defines the fields that the checks rely on, and validates them at run
// time. A solution may add other fields. The names are those of Figure 2 in the Raft paper.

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

const naturalNumber = v.pipe(v.number(), v.integer(), v.minValue(0))
/** A list of log entries. An entry without a command, such as a no-op, gets the command null. */
const entries = v.array(v.object({ term: naturalNumber, command: v.nullish(v.unknown(), null) }))

/** Validates a node's state, and copies the fields that the checks read. */
export const stateShape: v.GenericSchema<unknown, State> = v.object({
  role: v.picklist(['follower', 'candidate', 'leader']),
  currentTerm: naturalNumber,
  votedFor: v.nullish(v.string(), null),
  log: entries,
  commitIndex: naturalNumber,
  matchIndex: v.record(v.string(), naturalNumber),
})

/** Validates a message, and keeps any fields that the student has added. */
export const messageShape: v.GenericSchema<unknown, Message> = v.variant('type', [
  v.looseObject({
    type: v.literal('RequestVote'),
    term: naturalNumber,
    lastLogIndex: naturalNumber,
    lastLogTerm: naturalNumber,
  }),
  v.looseObject({ type: v.literal('RequestVoteReply'), term: naturalNumber, voteGranted: v.boolean() }),
  v.looseObject({
    type: v.literal('AppendEntries'),
    term: naturalNumber,
    prevLogIndex: naturalNumber,
    prevLogTerm: naturalNumber,
    entries,
    leaderCommit: naturalNumber,
  }),
  v.looseObject({
    type: v.literal('AppendEntriesReply'),
    term: naturalNumber,
    success: v.boolean(),
    matchIndex: v.number(),
  }),
])

/**
 * The term of the entry at this index, counted from 1. Returns 0 for index 0, and undefined beyond the end of the log.
 */
export function termAt({ log }: State, index: number): number | undefined {
  return index === 0 ? 0 : log[index - 1]?.term
}

/** The number of entries at the start of both lists that are equal. */
export function commonLength(a: readonly Entry[], b: readonly Entry[]): number {
  const firstDifference = a.findIndex((entry, i) => !isSameEntry(entry, b[i]))
  return firstDifference < 0 ? a.length : firstDifference
}

function isSameEntry(a: Entry, b: Entry | undefined): boolean {
  if (b?.term !== a.term) return false
  return b.command === a.command || JSON.stringify(b.command) === JSON.stringify(a.command)
}

export function logText(log: readonly Entry[]): string {
  return log.length === 0 ? 'an empty log' : `a log with the terms [${log.map(({ term }) => term).join(' ')}]`
}

export function stateText({ role, currentTerm, votedFor, log, commitIndex }: State): string {
  return `${role} in term ${currentTerm}, votedFor ${votedFor}, commitIndex ${commitIndex}, ${logText(log)}`
}
