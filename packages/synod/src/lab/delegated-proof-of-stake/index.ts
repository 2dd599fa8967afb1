import { defaultDelegatedProofOfStakeOptions } from '../../protocols/delegated-proof-of-stake/index.ts'
import { sharedSettingSamples } from '../chains/chain-subject.ts'
import { registerSubject, type ProtocolEntry } from '../protocol-entry.ts'
import { delegatedProofOfStakeSubject } from './delegated-proof-of-stake-subject.ts'
import { explorableProducers } from './producers-model.ts'

export {
  delegatedProofOfStakeSubject,
  producerOptions,
  type DelegatedProofOfStakeSettings,
} from './delegated-proof-of-stake-subject.ts'
export { producersSplit, type SplitFlaws } from './split.ts'

/** A sample with every option, from which a plan's settings are validated. */
const delegatedProofOfStake = { ...defaultDelegatedProofOfStakeOptions, maturity: 0 }

export const delegatedProofOfStakeEntry: ProtocolEntry = {
  subjects: [
    registerSubject(delegatedProofOfStakeSubject, {
      settings: {
        ...sharedSettingSamples,
        delegatedProofOfStake,
        stakes: [1],
        seated: 1,
        fullSlates: true,
        liars: ['a'],
      },
    }),
  ],
  models: [explorableProducers],
}
