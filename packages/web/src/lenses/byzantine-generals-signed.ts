// Shows the Byzantine generals with signed messages, SM(m), in the playground. parts/lock-step.ts does the general
// work, and asks for what is specific: `heard` lists the orders that a general has accepted, `relayed` reads an order
// and its signers from a message, and `rule` explains a decision to the student.

import { orders, signedMessagesCodec } from 'synod/internal/protocols/byzantine-generals'
import { signedMessagesSubject } from 'synod/internal/lab/byzantine-generals'
import type { Record } from '../recording/recorder.ts'
import { lockStepRecorder, signedChain } from './parts/lock-step.ts'

export const record: Record = lockStepRecorder(signedMessagesSubject, {
  title: 'Byzantine generals, signed',
  codec: signedMessagesCodec,
  values: orders,
  heard: (state) => state.orders,
  relayed: signedChain,
  rule: 'A lieutenant with one order obeys it. With two, it has proof that the commander is a traitor, and retreats like all other loyal lieutenants (SM(m)).',
})
