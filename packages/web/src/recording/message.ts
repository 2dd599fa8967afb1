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

/** Named values for the panel in which a student inspects a message or a member. The names are the paper's. */
export type Fields = Readonly<Record<string, string | number | boolean>>

/** How the page labels and draws a message. Each protocol has a translator (its lens) that derives this. */
export interface Meaning {
  readonly kind: MessageKind
  /** The label, such as `prepare 1.a`. */
  readonly text: string
  /** The proposed value that the message carries. The message is drawn in that value's color. */
  readonly value?: string
  /** The details that the page shows when the student inspects the message. */
  readonly fields?: Fields
  readonly isResponse?: boolean
  /** A response that says no. It is drawn as a cross. */
  readonly isRefusal?: boolean
  /** If true, only the first message with this text on a link is drawn in full. Repetitions look like heartbeats. */
  readonly isOnce?: boolean
  /** A tag by which the lens can find the message again later, such as `vote 2`. The page does not show it. */
  readonly about?: string
}

/** Whether a message belongs in a list. Housekeeping and the responses to heartbeats would only crowd it. */
export function isWorthShowing({ kind, isResponse }: Meaning): boolean {
  return kind !== 'other' && !(kind === 'beat' && isResponse === true)
}

/** A message between two members. */
export interface Message extends Meaning {
  readonly from: NodeId
  readonly to: NodeId
  /** The message's position among those sent on its link. Only simulated runs number their messages. */
  readonly number?: number
  /** When the message leaves: in simulated milliseconds, or in steps if the run comes from the model checker. */
  readonly sent: number
  /** When the message arrives, in the same unit. Undefined if the network loses it. */
  readonly arrives: number | undefined
  /** Becomes true if the receiver goes down while the message is on its way. */
  isMissed: boolean
}
