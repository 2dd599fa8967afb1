import { registerSubject, type ProtocolEntry } from '../protocol-entry.ts'
import { explorableChandraToueg } from './chandra-toueg-model.ts'
import { chandraTouegSubject } from './chandra-toueg-subject.ts'
import { strongConsensusSubject } from './strong-subject.ts'

export { chandraTouegSubject } from './chandra-toueg-subject.ts'
export { strongConsensusSubject } from './strong-subject.ts'

/**
 * The simulations of Chandra and Toueg's two consensus algorithms, and the model of the one with a rotating
 * coordinator.
 */
export const chandraTouegEntry: ProtocolEntry = {
  subjects: [registerSubject(chandraTouegSubject), registerSubject(strongConsensusSubject)],
  models: [explorableChandraToueg],
}
