// Shows the Byzantine generals with oral messages, OM(m), in the playground.

import { oralMessagesCodec, orders } from 'synod/internal/protocols/byzantine-generals'
import { oralMessagesSubject } from 'synod/internal/lab/byzantine-generals'
import type { Record } from '../recording/recorder.ts'
import { lockStepRecorder } from './parts/lock-step.ts'

export const title = 'Byzantine generals'

/** Simulates and records a run. `lockStepRecorder` serves all protocols that relay a value in synchronous rounds. */
export const record: Record = lockStepRecorder(oralMessagesSubject, {
  title,
  codec: oralMessagesCodec,
  // The orders that the student can make the commander give.
  values: orders,
  // The orders that a general knows. The commander has its own, and a lieutenant has those that it has received.
  heard: ({ heard: received, order: own }) => (own === undefined ? Object.values(received) : [own]),
  // Reads the order from a message, and the generals through which it claims to have passed.
  relayed: ({ path, order }) => ({ value: order, chain: path, isSigned: false }),
  // Explains a decision to the student.
  rule: 'A lieutenant takes the majority of the commander’s order and the other lieutenants’ reports. Without a majority it retreats (OM(m), step 3).',
})
