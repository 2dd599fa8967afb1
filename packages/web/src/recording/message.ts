import type { NodeId } from 'synod/internal/core'

/**
 * Decides how the playground draws a message.
 *
 * - `asks`: asks for support, or responds to such a request, as in an election.
 * - `gives`: carries or acknowledges data, such as log entries.
 * - `beat`: a heartbeat.
 * - `client`: forwards a client's request.
 * - `other`: housekeeping.
 */
export type MessageKind = 'asks' | 'gives' | 'beat' | 'client' | 'other'

/** Values for the inspector, under the paper's names. */
export type Fields = Readonly<Record<string, string | number | boolean>>

/** A message's label, and how it is drawn. The protocol's lens (lens.ts) derives it from the encoded message. */
export interface Meaning {
  readonly kind: MessageKind
  readonly text: string
  /** The proposed value that the message carries, which gives it its color. */
  readonly value?: string
  readonly fields?: Fields
  readonly isResponse?: boolean
  /** A response that says no. It is drawn as a cross. */
  readonly isRefusal?: boolean
  /** If true, only the first message with this text on a link is drawn in full. Repetitions look like heartbeats. */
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
  /** In simulated milliseconds, or in steps on a model checker path. So is `arrives`. */
  readonly sent: number
  /** Undefined if the message is lost. */
  readonly arrives: number | undefined
  /** The receiver went down before the message arrived. */
  isMissed: boolean
}
