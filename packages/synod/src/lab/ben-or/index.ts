import { defaultBenOrOptions } from '../../protocols/ben-or/index.ts'
import { registerSubject, type ProtocolEntry } from '../protocol-entry.ts'
import { explorableBenOr } from './ben-or-model.ts'
import { benOrSubject } from './ben-or-subject.ts'
import { explorableByzantineBenOr } from './byzantine-model.ts'

export { benOrSubject, type BenOrSettings } from './ben-or-subject.ts'

/** A sample with every option, from which a plan's settings are validated. */
const benOr = { ...defaultBenOrOptions, f: 0, coin: { type: 'common', seed: 1, confirmed: true } }

export const benOrEntry: ProtocolEntry = {
  subjects: [registerSubject(benOrSubject, { settings: { benOr, liars: ['a'], attack: 'random' } })],
  models: [explorableBenOr, explorableByzantineBenOr],
}
