import * as v from 'valibot'

// The parts of skeletons/paxos.mts that a student's solution must keep, because the checks read them. A solution may
// add fields, and messages of other types.

export interface Proposal {
  readonly ballot: number
  readonly value: string
}

export interface State {
  /** The highest ballot that the node has promised, and the last proposal that it has accepted, or null before any. */
  readonly promised: number
  readonly accepted: Proposal | null
}

export type Message =
  | { readonly type: 'prepare'; readonly ballot: number }
  | { readonly type: 'promise'; readonly ballot: number; readonly accepted: Proposal | null }
  | ({ readonly type: 'accept' } & Proposal)
  | ({ readonly type: 'accepted' } & Proposal)
  /** Stands for every type that a solution adds, such as a rejection. */
  | { readonly type: 'other' }

// The validators for those types.
const ballot = v.pipe(v.number(), v.gtValue(0))
const proposal = { ballot, value: v.string() }
const accepted = v.nullish(v.object(proposal), null)
const fixedTypes: ReadonlySet<unknown> = new Set(['prepare', 'promise', 'accept', 'accepted'])
const otherMessage = v.looseObject({
  type: v.custom<'other'>((type) => typeof type === 'string' && !fixedTypes.has(type)),
})
const fixedMessage = v.variant('type', [
  v.looseObject({ type: v.literal('prepare'), ballot }),
  v.looseObject({ type: v.literal('promise'), ballot, accepted }),
  v.looseObject({ type: v.literal('accept'), ...proposal }),
  v.looseObject({ type: v.literal('accepted'), ...proposal }),
])

/** Validates a node's state, and copies the fields that the checks read. */
export const stateShape: v.GenericSchema<unknown, State> = v.object({ promised: v.number(), accepted })

export const messageShape: v.GenericSchema<unknown, Message> = v.lazy((message) =>
  v.is(otherMessage, message) ? otherMessage : fixedMessage,
)

export function isSame(a: Proposal | null, b: Proposal | null): boolean {
  return a?.ballot === b?.ballot && a?.value === b?.value
}

export function proposalText(given: Proposal | null): string {
  return given === null ? 'nothing' : `"${given.value}" in ballot ${given.ballot}`
}

export function stateText(state: State): string {
  return `promised ${state.promised}, accepted ${proposalText(state.accepted)}`
}
