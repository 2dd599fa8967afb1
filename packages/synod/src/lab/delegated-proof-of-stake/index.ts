import { defaultDelegatedProofOfStakeOptions } from '../../protocols/delegated-proof-of-stake/index.ts'
import { sharedSettingSamples } from '../chains/chain-description.ts'
import { registerSubject, type ProtocolEntry } from '../protocol-entry.ts'
import { delegatedProofOfStakeSubject } from './delegated-proof-of-stake-subject.ts'
import { explorableProducers } from './producers-model.ts'

export {
  delegatedProofOfStakeSubject,
  producerOptions,
  type DelegatedProofOfStakeSettings,
} from './delegated-proof-of-stake-subject.ts'
export { producersSplit, type SplitFlaws } from './split.ts'

/** A sample value for every setting. The settings that a user gives for a run are validated against these. */
const sampleSettings = {
  ...sharedSettingSamples,
  delegatedProofOfStake: { ...defaultDelegatedProofOfStakeOptions, maturity: 0 },
  /** The stake of each node. */
  stakes: [1],
  /** The number of initial producers. */
  seated: 1,
  /** Whether every vote names a producer for each seat. */
  fullSlates: true,
  /** Candidates that never run. */
  absentNames: ['absent-1'],
  /** The Byzantine nodes. */
  liars: ['a'],
}

/** What `synod simulate` can run for this protocol (`subjects`), and what `synod explore` can check (`models`). */
export const delegatedProofOfStakeEntry: ProtocolEntry = {
  subjects: [registerSubject(delegatedProofOfStakeSubject, { settings: sampleSettings })],
  models: [explorableProducers],
}
