// Shows the Byzantine generals with oral messages, OM(m), in the playground. parts/lock-step.ts does the general work,
// and asks for what is specific: `heard` lists the orders that a general has received, `relayed` reads an order and its
// path from a message, and `rule` explains a decision to the student.

import { oralMessagesCodec, orders } from 'synod/internal/protocols/byzantine-generals'
import { oralMessagesSubject } from 'synod/internal/lab/byzantine-generals'
import type { Record } from '../recording/recorder.ts'
import { lockStepRecorder } from './parts/lock-step.ts'

export const title = 'Byzantine generals'

export const record: Record = lockStepRecorder(oralMessagesSubject, {
  title,
  codec: oralMessagesCodec,
  values: orders,
  // Only the commander has an `order` of its own.
  heard: ({ heard, order }) => (order === undefined ? Object.values(heard) : [order]),
  relayed: ({ path, order }) => ({ value: order, chain: path, isSigned: false }),
  rule: 'A lieutenant takes the majority of the commander’s order and the other lieutenants’ reports. Without a majority it retreats (OM(m), step 3).',
})
