import { Rejected } from '../../../core/index.ts'
import { outcomeText, thrownOf } from '../../../machine/index.ts'
import { asThrowable, type LoggedEvent } from '../../../machine/index.ts'
import type { Replica } from '../../replica.ts'
import { cancelled } from '../serving/share.ts'
import { eventsFields, readEventsQuestion } from './questions.ts'

// A PBFT client that trusts no single member asks each member for the events after a position. This file collects one
// member's answer, which its `Witness` then signs.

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
    // If the position is expired or unknown, the client needs proof of that. So this rejection becomes the signed
    // answer.
    const isBadPosition = error instanceof Rejected && error.detail.code.startsWith('position-')
    if (isBadPosition) return [outcomeText(thrownOf(asThrowable(error)))]
    throw error
  }

  const events: LoggedEvent[] = []
  let length = 0
  while (length < eventsLengthMax) {
    const next = machine.state.system.events.after(events.at(-1)?.position ?? after)
    // The event log returns a string instead of events if it cannot serve the position.
    if (typeof next === 'string' || next.length === 0) break

    for (const event of next) length += event.position.length + event.text.length
    events.push(...next)
  }

  if (signal.aborted || events.length === 0) throw cancelled()
  return eventsFields(events)
}
