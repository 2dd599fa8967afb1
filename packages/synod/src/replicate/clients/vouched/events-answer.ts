import { Rejected } from '../../../core/index.ts'
import { outcomeText, thrownOf } from '../../../machine/index.ts'
import { asThrowable, type LoggedEvent } from '../../../machine/index.ts'
import type { Replica } from '../../replica.ts'
import { cancelled } from '../serving/share.ts'
import { eventsFields, readEventsQuestion } from './questions.ts'

// Commands can emit events, each of which has a _position_ in the event log. A PBFT client that trusts no single member
// asks each member for the events after a position. This file collects one member's answer, which the member then
// signs. An answer is a list of texts, called fields.

/** No more events are added to an answer once it has this length. */
const eventsLengthMax = 256 * 1024

/**
 * Waits until there are events after the question's position, and returns as many as fit into an answer, one in each
 * field. If the position is expired or unknown, the only field is the rejection.
 */
export async function waitForEvents(
  { subscriptions, machine }: Replica,
  questionText: string,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const after = readEventsQuestion(questionText)

  try {
    // The subscription serves only to wait for the first event, so the event is neither decoded nor used.
    for await (const _ of subscriptions.from({ after, signal }, (text) => text)) break
  } catch (error) {
    const isBadPosition = error instanceof Rejected && error.detail.code.startsWith('position-')
    if (!isBadPosition) throw error

    // The client needs proof that its position is expired or unknown. So this rejection becomes the signed answer. It
    // is encoded like an error that a command has thrown.
    const rejectionField = outcomeText(thrownOf(asThrowable(error)))
    return [rejectionField]
  }

  // Read the events from the log, a batch at a time.
  const eventLog = machine.state.system.events
  const events: LoggedEvent[] = []
  let length = 0
  while (length < eventsLengthMax) {
    const lastPosition = events.at(-1)?.position ?? after
    const next = eventLog.after(lastPosition)
    // The event log returns a string instead of events if it cannot serve the position.
    if (typeof next === 'string' || next.length === 0) break

    for (const event of next) length += event.position.length + event.text.length
    events.push(...next)
  }

  // If the client has left, or the wait has ended without an event, there is nothing to sign.
  if (signal.aborted || events.length === 0) throw cancelled()
  return eventsFields(events)
}
