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

// A plan's settings are validated against a sample that has every setting. Only the names and types in the sample
// matter, and not its values. `power` is the miners' total hash rate, and `liars` lists those that forge blocks.
const proofOfWork = { ...defaultProofOfWorkOptions, maturity: 0 }

export const proofOfWorkEntry: ProtocolEntry = {
  subjects: [
    registerSubject(proofOfWorkSubject, { settings: { ...sharedSettingSamples, proofOfWork, power: 1, liars: ['a'] } }),
  ],
  models: [],
}
