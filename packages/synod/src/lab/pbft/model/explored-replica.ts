import type { NodeId } from '../../../core/index.ts'
import { quorumOf, type View } from '../../../protocols/pbft/index.ts'

// The PBFT model has four replicas, which agree on one sequence number. Its states must be small, so it keeps only
// these summaries of each replica and of each message.

export const replicas: readonly NodeId[] = ['a', 'b', 'c', 'd']
/** The replicas in the form that `primaryOf` and `quorumOf` take. */
export const group: { readonly replicas: readonly NodeId[] } = { replicas }
export const quorum: number = quorumOf(group)

/**
 * The possible values of sequence number 1: one of two requests, or PBFT's null request, which fills a gap. The string
 * `'null'` is therefore a real value, which can be decided. JavaScript's `null` means that there is no value.
 */
export type Value = 'x' | 'y' | 'null'

export const values: readonly Value[] = ['x', 'y', 'null']

/** A value for sequence number 1 in a particular view, as it is proposed, accepted or prepared. */
export interface Claim {
  readonly view: View
  readonly value: Value
}

/**
 * An honest replica between two steps: everything that `Pbft` has on disk about sequence number 1. Votes that have not
 * yet added up to a quorum are not kept, because the model can deliver them again. The summary thus has nothing that a
 * restart would lose, and the model needs no crashes.
 */
export interface ExploredReplica {
  readonly view: View
  /** Whether the replica is waiting for the new-view message for `view`. */
  readonly changing: boolean
  /** The proposal whose pre-prepare it has accepted. Here and below, null means none so far. */
  readonly accepted: Claim | null
  readonly prepared: Claim | null
  readonly decided: Value | null
  /** The message of an assertion that failed in this replica. */
  readonly failed: string | null
}

/** The relevant fields of a sent message. Sent messages can be delivered at any later time. */
export type SentMessage =
  | ({ readonly type: 'prePrepare' } & Claim)
  | ({ readonly type: 'prepare' | 'commit'; readonly by: NodeId } & Claim)
  | { readonly type: 'viewChange'; readonly by: NodeId; readonly view: View; readonly prepared: Claim | null }
  /** `value` is the value that the view inherits from earlier views, or null if it inherits nothing. */
  | { readonly type: 'newView'; readonly view: View; readonly value: Value | null }

/** The cached results of `keyOf`. */
const keys = new WeakMap<SentMessage, string>()

/** Returns a key that is the same for equal messages. */
export function keyOf(summary: SentMessage): string {
  const key = keys.get(summary) ?? JSON.stringify(summary)
  keys.set(summary, key)
  return key
}

export const initialReplica: ExploredReplica = {
  view: 0,
  changing: false,
  accepted: null,
  prepared: null,
  decided: null,
  failed: null,
}
