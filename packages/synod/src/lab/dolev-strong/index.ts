import { registerSubject, type ProtocolEntry } from '../protocol-entry.ts'
import { lockStepDetails } from '../lock-step/lock-step-subject.ts'
import { explorableDolevStrong } from './dolev-strong-model.ts'
import { dolevStrongSubject } from './dolev-strong-subject.ts'

export { explorableDolevStrong } from './dolev-strong-model.ts'
export { dolevStrongSubject } from './dolev-strong-subject.ts'

/** The simulation and the model of Dolev-Strong broadcast. */
export const dolevStrongEntry: ProtocolEntry = {
  subjects: [registerSubject(dolevStrongSubject, lockStepDetails)],
  models: [explorableDolevStrong],
}
