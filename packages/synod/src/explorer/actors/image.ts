// How the model checker represents one node of a protocol. In all of these types, `State` is the protocol's state in
// memory, and `Durable` is a record that it writes to disk, from which it restores that state after a restart.

import type { NodeId, TimerName } from '../../core/index.ts'
import { encode } from '../encoding.ts'
import type { DurableOf, MessageOf, Output, Participant, StateOf } from './system.ts'

/** A message that a node sends, with its recipient. */
export interface Outgoing<Message> {
  readonly to: NodeId
  readonly message: Message
}

/** What a node's disk holds. */
export interface Disk<State, Durable> {
  /** The state that the durable records would restore. */
  readonly durable: State
  /**
   * All durable records since the node's first start. A search can let one chosen node's disk be _damaged_ once, so
   * that it loses some of these records. Only that node has this list, and only until the damage happens.
   */
  readonly journal?: readonly Durable[] | undefined
  /** After the damage, the value that `durable` had just before. */
  readonly beforeDamage?: State | undefined
}

/**
 * Everything that the model checker knows about one node: its protocol state, timers, held messages and disk. Each
 * distinct image is stored once, so a state of the whole system holds only an ID for each node.
 */
export type Image<State, Message, Durable> =
  | (Disk<State, Durable> & {
      readonly phase: 'up'
      readonly state: State
      /** The armed timers, sorted. Each may fire at any time. */
      readonly timers: readonly TimerName[]
      /** The records that were persisted, but are not durable yet. */
      readonly unsynced: readonly Durable[]
      /** Messages that the node has sent, but that may leave it only once the unsynced records are durable. */
      readonly held: readonly Outgoing<Message>[]
    })
  | (Disk<State, Durable> & { readonly phase: 'down' })
  /** A handler has failed an assertion or violated a property, as `text` describes. The node takes no further steps. */
  | (Disk<State, Durable> & { readonly phase: 'failed'; readonly property: string; readonly text: string })

/** The image of a node that runs the protocol `P`. */
export type ImageOf<P extends Participant> = Image<StateOf<P>, MessageOf<P>, DurableOf<P>>
/** The image of such a node while it is up. */
export type Up<P extends Participant> = Extract<ImageOf<P>, { phase: 'up' }>

/** Consecutive records that a node loses. */
export interface LostRecords {
  readonly count: number
  /** The number of later records that survive. */
  readonly later: number
}

/** Something that can happen to a node. */
export type NodeEvent<Message> =
  | { readonly type: 'deliver'; readonly from: NodeId; readonly message: Message }
  | { readonly type: 'timeout'; readonly timer: TimerName }
  /** A client's call. `input` is its index in `Bounds.inputs`. */
  | { readonly type: 'input'; readonly input: number }
  /** A restart with a damaged disk. */
  | ({ readonly type: 'damage' } & LostRecords)
  | { readonly type: 'sync' | 'crash' | 'restart' }

/** One result of an event. An event has one for each combination of its handler's random choices. */
export interface Outcome<State, Message, Durable> {
  readonly image: Image<State, Message, Durable>
  readonly sends: readonly Outgoing<Message>[]
  /** What the node has reported to its environment, such as a decision. */
  readonly outputs: readonly Output[]
}

/**
 * Sorts held messages into a canonical order. A protocol cannot rely on their order, so two images that hold the same
 * messages must count as one.
 */
export function unordered<Message>(held: readonly Outgoing<Message>[]): readonly Outgoing<Message>[] {
  const encoded = held.map((outgoing) => ({ outgoing, text: encode(outgoing) }))
  const sorted = encoded.toSorted((a, b) => (a.text < b.text ? -1 : 1))
  return sorted.map(({ outgoing }) => outgoing)
}
