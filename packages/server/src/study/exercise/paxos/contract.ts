import * as v from 'valibot'

// In the Paxos exercise, a student fills in a skeleton (skeletons/paxos.mts), and our checks read the state and the
// messages of the student's nodes. This file defines the fields that the checks rely on, and validates them at run
// time. A solution may add other fields, and messages of other types.

export interface Proposal {
  readonly ballot: number
  readonly value: string
}

export interface State {
  /** The highest ballot that the node has promised. */
  readonly promised: number
  /** The last proposal that the node has accepted, or null if it has accepted none. */
  readonly accepted: Proposal | null
}

export type Message =
  | { readonly type: 'prepare'; readonly ballot: number }
  | { readonly type: 'promise'; readonly ballot: number; readonly accepted: Proposal | null }
  | ({ readonly type: 'accept' } & Proposal)
  | ({ readonly type: 'accepted' } & Proposal)
  /** Stands for every type that a solution adds, such as a rejection. */
  | { readonly type: 'other' }

const ballotShape = v.pipe(v.number(), v.gtValue(0))
const proposalFields = { ballot: ballotShape, value: v.string() }
/** A proposal or null. A missing value is read as null. */
const optionalProposal = v.nullish(v.object(proposalFields), null)

/** Validates a node's state, and copies the fields that the checks read. */
export const stateShape: v.GenericSchema<unknown, State> = v.object({
  promised: v.number(),
  accepted: optionalProposal,
})

const standardTypes: ReadonlySet<unknown> = new Set(['prepare', 'promise', 'accept', 'accepted'])
const standardMessage = v.variant('type', [
  v.looseObject({ type: v.literal('prepare'), ballot: ballotShape }),
  v.looseObject({ type: v.literal('promise'), ballot: ballotShape, accepted: optionalProposal }),
  v.looseObject({ type: v.literal('accept'), ...proposalFields }),
  v.looseObject({ type: v.literal('accepted'), ...proposalFields }),
])

/**
 * A message of a type that the student has added. It keeps its real type at run time, and is `other` to the compiler.
 */
const addedMessage = v.looseObject({
  type: v.custom<'other'>((type) => typeof type === 'string' && !standardTypes.has(type)),
})

/** Accepts any message of an added type. Everything else must be a valid message of one of the four standard types. */
export const messageShape: v.GenericSchema<unknown, Message> = v.lazy((message) =>
  v.is(addedMessage, message) ? addedMessage : standardMessage,
)

export function isSameProposal(a: Proposal | null, b: Proposal | null): boolean {
  return a?.ballot === b?.ballot && a?.value === b?.value
}

export function proposalText(proposal: Proposal | null): string {
  return proposal === null ? 'nothing' : `"${proposal.value}" in ballot ${proposal.ballot}`
}

export function stateText(state: State): string {
  return `promised ${state.promised}, accepted ${proposalText(state.accepted)}`
}
