import { defaultProofOfStakeOptions } from '../../protocols/proof-of-stake/index.ts'
import { sharedSettingSamples } from '../chains/chain-subject.ts'
import { registerSubject, type ProtocolEntry } from '../protocol-entry.ts'
import { explorableCasper } from './casper-model.ts'
import { explorableProofOfStake } from './epochs-model.ts'
import { proofOfStakeSubject } from './proof-of-stake-subject.ts'

export { leakApart, rewritePast, voteOnBothSides } from './attacks.ts'
export { balance } from './balancing.ts'
export { proofOfStakeSubject } from './proof-of-stake-subject.ts'
export type { ProofOfStakeSettings } from './settings.ts'

/** A sample with every option, from which a plan's settings are validated. */
const proofOfStake = { ...defaultProofOfStakeOptions, maturity: 0 }

export const proofOfStakeEntry: ProtocolEntry = {
  subjects: [
    registerSubject(proofOfStakeSubject, {
      settings: { ...sharedSettingSamples, proofOfStake, stakes: [1], attack: 'forge', leapSlot: 1, liars: ['a'] },
    }),
  ],
  models: [explorableCasper, explorableProofOfStake],
}
