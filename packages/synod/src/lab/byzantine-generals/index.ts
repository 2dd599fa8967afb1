import { registerSubject, type ProtocolEntry } from '../protocol-entry.ts'
import { lockStepDetails } from '../lock-step/lock-step-subject.ts'
import { explorableGenerals } from './generals-model.ts'
import { oralMessagesSubject, signedMessagesSubject } from './generals-subject.ts'

export { oralMessagesSubject, signedMessagesSubject } from './generals-subject.ts'

/** The simulations and the model of the Byzantine generals algorithms, with oral and with signed messages. */
export const byzantineGeneralsEntry: ProtocolEntry = {
  subjects: [
    registerSubject(oralMessagesSubject, lockStepDetails),
    registerSubject(signedMessagesSubject, lockStepDetails),
  ],
  models: [explorableGenerals],
}
