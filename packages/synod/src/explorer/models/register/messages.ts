// The types that the model checker's register models share. A _register_ is a single value, which clients write with a
// put and read with a get. The clients record their operations and the responses in a _history_, and the model checker
// verifies that this history is linearizable.

import type { Environment, NodeId } from '../../../core/index.ts'

/**
 * A client's request, a server's response, or a message between servers. Each model defines the last kind itself, as
 * `Internal`. `request` is an ID that the client chooses, and that the server repeats in its response.
 */
export type RegisterMessage<Internal> =
  | { readonly type: 'put'; readonly request: number; readonly value: string }
  | { readonly type: 'get'; readonly request: number }
  | { readonly type: 'putOk'; readonly request: number }
  | { readonly type: 'getOk'; readonly request: number; readonly value: string }
  | Internal

/** Only the messages that a client sends or receives. */
export type ClientMessage = RegisterMessage<never>

/** An operation in the history: `{ put: 'A' }` for a put, and `{}` for a get. */
export interface Operation {
  readonly put?: string
}

/** A response in the history: `{ value: 'A' }` for a get, and `{}` for a put. */
export interface Answer {
  readonly value?: string
}

/** The methods with which a client writes to the history. */
export interface Observes {
  /** Records that the client has begun an operation. */
  invoked(operation: Operation): void
  /** Records that the client has received a response. */
  answered(answer: Answer): void
}

/** The nodes of these models write no records to disk. */
type NoRecords = never

/** What a node can do: send messages, like the node of any protocol, and write to the history. */
export type RegisterEnvironment<Internal> = Environment<RegisterMessage<Internal>, NoRecords> & Observes

/** The register's value before the first put. */
export const nothing = '-'

/** Returns a node's name: `a` for index 0, `b` for index 1, and so on. */
export function nameOf(index: number): NodeId {
  return String.fromCharCode('a'.charCodeAt(0) + index)
}
