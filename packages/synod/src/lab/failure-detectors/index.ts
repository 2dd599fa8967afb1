import { registerSubject, type ProtocolEntry } from '../protocol-entry.ts'
import { detectorSubject, perfectDetectorSubject } from './detector-subject.ts'

export { detectorSubject, perfectDetectorSubject } from './detector-subject.ts'

/** The simulations of the failure detectors. They have no models for `synod explore`. */
export const failureDetectorsEntry: ProtocolEntry = {
  subjects: [registerSubject(detectorSubject), registerSubject(perfectDetectorSubject)],
  models: [],
}
