import type { NodeId, TimerName } from '../../core/index.ts'
import { encode } from '../encoding.ts'
import type { Output } from './system.ts'

/** A message that a node sends, with its recipient. */
export interface Outgoing<Message> {
  readonly to: NodeId
  readonly message: Message
}

/** What a node's disk holds. */
export interface Disk<State, Durable> {
  /** The state that the durable records would restore. */
  readonly durable: State
  /** The durable records since the node's first start. They are kept only while the node may still lose some. */
  readonly journal?: readonly Durable[] | undefined
  /** Once the node has lost records, the value that `durable` had just before. */
  readonly beforeDamage?: State | undefined
}

/**
 * Everything that the model checker knows about one node: its protocol state, timers, held messages and disk. Images
 * are interned, so a system state holds only an ID for each node.
 */
export type Image<State, Message, Durable> =
  | (Disk<State, Durable> & {
      readonly phase: 'up'
      readonly state: State
      /** The armed timers, sorted. Each may fire at any time. */
      readonly timers: readonly TimerName[]
      /** The records that were persisted, but are not durable yet. */
      readonly unsynced: readonly Durable[]
      /** Messages that wait for the sync. */
      readonly held: readonly Outgoing<Message>[]
    })
  | (Disk<State, Durable> & { readonly phase: 'down' })
  /** A handler failed an assertion, or a step property was violated. The node takes no further steps. */
  | (Disk<State, Durable> & { readonly phase: 'failed'; readonly property: string; readonly text: string })

/** Consecutive records that a node loses. */
export interface LostRecords {
  readonly count: number
  /** The number of later records that survive. */
  readonly later: number
}

/** The events of a node. `input` is an index in `Bounds.inputs`, and `damage` is a restart without some records. */
export type NodeEvent<Message> =
  | { readonly type: 'deliver'; readonly from: NodeId; readonly message: Message }
  | { readonly type: 'timeout'; readonly timer: TimerName }
  | { readonly type: 'input'; readonly input: number }
  | ({ readonly type: 'damage' } & LostRecords)
  | { readonly type: 'sync' | 'crash' | 'restart' }

/** One result of an event. An event has one for each combination of its handler's random choices. */
export interface Outcome<State, Message, Durable> {
  readonly image: Image<State, Message, Durable>
  readonly sends: readonly Outgoing<Message>[]
  readonly outputs: readonly Output[]
}

/** Sorts the messages. Their order is not guaranteed, so it must not distinguish states. */
export function unordered<Message>(held: readonly Outgoing<Message>[]): readonly Outgoing<Message>[] {
  const encoded = held.map((outgoing) => ({ outgoing, text: encode(outgoing) }))
  const sorted = encoded.toSorted((a, b) => (a.text < b.text ? -1 : 1))
  return sorted.map(({ outgoing }) => outgoing)
}
