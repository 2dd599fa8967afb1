import type { NodeId } from 'synod/internal/core'

/** A message asks for support, carries data, is a heartbeat, forwards a client's request, or is something else. */
export type MessageKind = 'asks' | 'gives' | 'beat' | 'client' | 'other'

/** Values for the inspector, under the paper's names. */
export type Fields = Readonly<Record<string, string | number | boolean>>

/** What a lens makes of a message: its label, and how it is drawn. */
export interface Meaning {
  readonly kind: MessageKind
  readonly text: string
  /** The proposed value that the message carries, which gives it its color. */
  readonly value?: string
  readonly fields?: Fields
  readonly isResponse?: boolean
  /** A response that says no. It is drawn as a cross. */
  readonly isRefusal?: boolean
  /** Repetitions of this message on the same link are shown as heartbeats. */
  readonly isOnce?: boolean
  /** A tag for the lens's own use, such as `vote 2`. */
  readonly about?: string
}

/** Responses to heartbeats, and housekeeping messages, would only crowd a list. */
export function isWorthShowing({ kind, isResponse }: Meaning): boolean {
  return kind !== 'other' && !(kind === 'beat' && isResponse === true)
}

/** A message between two members. */
export interface Message extends Meaning {
  readonly from: NodeId
  readonly to: NodeId
  /** The message's number on its link. Undefined on a model checker path. */
  readonly number?: number
  readonly sent: number
  /** Undefined if the message is lost. */
  readonly arrives: number | undefined
  /** The receiver went down before the message arrived. */
  isMissed: boolean
}
