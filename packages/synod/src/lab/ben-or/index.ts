import { defaultBenOrOptions } from '../../protocols/ben-or/index.ts'
import { registerSubject, type ProtocolEntry } from '../protocol-entry.ts'
import { explorableBenOr } from './ben-or-model.ts'
import { benOrSubject } from './ben-or-subject.ts'
import { explorableByzantineBenOr } from './byzantine-model.ts'

export { benOrSubject, type BenOrSettings } from './ben-or-subject.ts'

const sampleOptions = { ...defaultBenOrOptions, f: 0, coin: { type: 'common', seed: 1, confirmed: true } }
/** A sample value for every setting. The settings that a user gives for a run are validated against these. */
const sampleSettings = { benOr: sampleOptions, liars: ['a'], attack: 'random' }

/** The simulation and the models of Ben-Or's randomized consensus. */
export const benOrEntry: ProtocolEntry = {
  subjects: [registerSubject(benOrSubject, { settings: sampleSettings })],
  models: [explorableBenOr, explorableByzantineBenOr],
}
