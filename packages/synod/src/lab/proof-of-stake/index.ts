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
 * The settings in a user's plan are validated against samples: each must have its sample's type, and must be positive
 * if its sample is. A `maturity` of 0 is valid, so its sample is 0 rather than the default.
 */
const proofOfStake = { ...defaultProofOfStakeOptions, maturity: 0 }

export const proofOfStakeEntry: ProtocolEntry = {
  subjects: [
    registerSubject(proofOfStakeSubject, {
      settings: { ...sharedSettingSamples, proofOfStake, stakes: [1], attack: 'forge', leapSlot: 1, liars: ['a'] },
    }),
  ],
  models: [explorableCasper, explorableProofOfStake],
}
