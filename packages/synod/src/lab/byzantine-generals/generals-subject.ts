import {
  OralMessages,
  oralMessagesCodec,
  orders,
  sameOrders,
  SignedMessages,
  signedMessagesCodec,
  type OralMessage,
  type OralState,
  type SignedMessage,
  type SignedState,
} from '../../protocols/byzantine-generals/index.ts'
import { countersigned } from '../../protocols/lock-step/index.ts'
import { lockStepSubject, type LockStepSubject } from '../lock-step/lock-step-subject.ts'
import { whenever } from '../simulation/situations.ts'

const instance = 'simulated'

/** The system under test for OM(m). Fewer than a third of the generals are traitors. */
export const oralMessagesSubject: LockStepSubject<OralState, OralMessage> = lockStepSubject({
  name: 'byzantine-generals',
  codec: oralMessagesCodec,
  sizes: [4, 4, 5, 7],
  faultsOf: (generals) => Math.floor((generals - 1) / 3),
  values: orders,
  make: (env, nodes, { sender, faults }) =>
    new OralMessages(env, nodes, { commander: sender, traitors: faults, orders }),
  lie: (_env, message, order) => ({ ...message, order }),
  faults: [],
  properties: [],
  situations: [
    whenever(
      'a lieutenant does not do what the commander told it',
      ({ state: { place, decision } }) =>
        decision !== undefined && place?.order === undefined && Object.values(place?.heard ?? {})[0] !== decision,
    ),
  ],
})

/** The system under test for SM(m). At least two generals are loyal. */
export const signedMessagesSubject: LockStepSubject<SignedState, SignedMessage> = lockStepSubject({
  name: 'byzantine-generals-signed',
  codec: signedMessagesCodec,
  sizes: [3, 4, 5],
  faultsOf: (generals) => generals - 2,
  values: orders,
  make: (env, nodes, { sender, faults }) =>
    new SignedMessages(env, nodes, { commander: sender, traitors: faults, orders, instance }),
  // The message has only the traitor's signature, so it is valid only if the traitor is the commander.
  lie: (env, _, value) =>
    countersigned(env, { protocol: 'signed-messages', instance, sender: env.self }, { value, signatures: [] }),
  faults: [],
  properties: [sameOrders],
  situations: [whenever('two orders are seen', ({ state }) => state.place?.orders.length === 2)],
})
