import type { Environment, NodeId } from '../../../core/index.ts'

/** The messages between the clients and servers of the register models. `Internal` adds those between servers. */
export type RegisterMessage<Internal> =
  | { readonly type: 'put'; readonly request: number; readonly value: string }
  | { readonly type: 'get'; readonly request: number }
  | { readonly type: 'putOk'; readonly request: number }
  | { readonly type: 'getOk'; readonly request: number; readonly value: string }
  | Internal

export type ClientMessage = RegisterMessage<never>

/** A client's operation, as the history records it. */
export interface Operation {
  /** Undefined for a get. */
  readonly put?: string
}

/** The response to an operation, as the history records it. */
export interface Answer {
  /** Undefined for a put. */
  readonly value?: string
}

/** Records a client's invocations and responses. */
export interface Observes {
  invoked(operation: Operation): void
  answered(answer: Answer): void
}

export type RegisterEnvironment<Internal> = Environment<RegisterMessage<Internal>, never> & Observes

/** The content of a register before the first put. */
export const nothing = '-'

/** Returns the name of the node with this index: `a` for 0, `b` for 1, and so on. */
export function nameOf(number: number): NodeId {
  return String.fromCharCode('a'.charCodeAt(0) + number)
}
