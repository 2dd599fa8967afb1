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

// The settings that a user gives for a simulated run are validated against this sample. No run uses its values. Each
// setting must have the same type as here. As a rule, a number must be positive, unless its sample is 0.
const sampleSettings = {
  ...sharedSettingSamples,
  // `maturity` is the number of blocks before a mining reward can be spent, which may be 0.
  proofOfWork: { ...defaultProofOfWorkOptions, maturity: 0 },
  /** The miners' total hash rate. */
  power: 1,
  /** The miners that forge blocks. */
  liars: ['a'],
}

/** Registers proof of work as a system under test (a "subject") of the simulator. It has no `models` to explore. */
export const proofOfWorkEntry: ProtocolEntry = {
  subjects: [registerSubject(proofOfWorkSubject, { settings: sampleSettings })],
  models: [],
}
