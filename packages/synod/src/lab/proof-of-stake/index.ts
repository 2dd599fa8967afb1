import { defaultProofOfStakeOptions } from '../../protocols/proof-of-stake/index.ts'
import { sharedSettingSamples } from '../chains/chain-description.ts'
import { registerSubject, type ProtocolEntry } from '../protocol-entry.ts'
import { explorableCasper } from './casper-model.ts'
import { explorableProofOfStake } from './epochs-model.ts'
import { proofOfStakeSubject } from './proof-of-stake-subject.ts'

export { leakApart, rewritePast, voteOnBothSides } from './attacks.ts'
export { balance } from './balancing.ts'
export { proofOfStakeSubject } from './proof-of-stake-subject.ts'
export type { ProofOfStakeSettings } from './settings.ts'

/**
 * The settings in a user's plan are validated against samples: each must have its sample's type, and most must be
 * positive if their sample is. The protocol's defaults serve as samples, with one exception. `maturity`, the number of
 * blocks before a reward can be spent, is 100 by default but may be 0, so its sample is 0.
 */
const proofOfStake = { ...defaultProofOfStakeOptions, maturity: 0 }

/**
 * The entry for proof of stake in the registry of protocols. `synod simulate` runs its `subjects` (the systems under
 * test), and `synod explore` checks its `models`. The values in `settings` are only samples, and no run uses them.
 */
export const proofOfStakeEntry: ProtocolEntry = {
  subjects: [
    registerSubject(proofOfStakeSubject, {
      settings: { ...sharedSettingSamples, proofOfStake, stakes: [1], attack: 'forge', leapSlot: 1, liars: ['a'] },
    }),
  ],
  models: [explorableCasper, explorableProofOfStake],
}
