import { defaultProofOfWorkOptions } from '../../protocols/proof-of-work/index.ts'
import { sharedSettingSamples } from '../chains/chain-description.ts'
import { registerSubject, type ProtocolEntry } from '../protocol-entry.ts'
import { proofOfWorkSubject } from './proof-of-work-subject.ts'

export { delayedGrowth } from './delayed-growth.ts'
export { doubleSpendSucceeds } from './double-spend-race.ts'
export { isSelfish, proofOfWorkSubject } from './proof-of-work-subject.ts'
export { selfishRound } from './selfish-miner.ts'
export { withheldBlocks, type SelfishState } from './selfish-strategy.ts'
export { timewarp } from './timewarp.ts'

// The settings that a user gives for a simulated run are validated against this sample, which has every setting. Each
// must have its sample's type, and most must be positive if their sample is. No run uses these values.
const sampleSettings = {
  ...sharedSettingSamples,
  proofOfWork: { ...defaultProofOfWorkOptions, maturity: 0 },
  /** The miners' total hash rate. */
  power: 1,
  /** The miners that forge blocks. */
  liars: ['a'],
}

/** Registers proof of work with the simulator, as a `subject` (a system under test). The model checker has no model. */
export const proofOfWorkEntry: ProtocolEntry = {
  subjects: [registerSubject(proofOfWorkSubject, { settings: sampleSettings })],
  models: [],
}
