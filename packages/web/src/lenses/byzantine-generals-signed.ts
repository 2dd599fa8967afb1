// Shows the Byzantine generals with signed messages, SM(m), in the playground.

import { orders, signedMessagesCodec } from 'synod/internal/protocols/byzantine-generals'
import { signedMessagesSubject } from 'synod/internal/lab/byzantine-generals'
import type { Record } from '../recording/recorder.ts'
import { lockStepRecorder, signedChain } from './parts/lock-step.ts'

/** Simulates and records a run. `lockStepRecorder` serves all protocols that relay a value in synchronous rounds. */
export const record: Record = lockStepRecorder(signedMessagesSubject, {
  title: 'Byzantine generals, signed',
  codec: signedMessagesCodec,
  // The orders that the student can make the commander give.
  values: orders,
  // The orders that a general has accepted so far.
  heard: (state) => state.orders,
  // Reads the order and its signers from a message.
  relayed: signedChain,
  // Explains a decision to the student.
  rule: 'A lieutenant with one order obeys it. With two, it has proof that the commander is a traitor, and retreats like all other loyal lieutenants (SM(m)).',
})
