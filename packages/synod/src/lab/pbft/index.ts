import { defaultPbftOptions } from '../../protocols/pbft/index.ts'
import { judgeHistory } from '../log-engine/checks/judge-history.ts'
import { WatchesAndLocks } from '../log-engine/watches-and-locks/watches-and-locks.ts'
import { registerSubject, type ProtocolEntry } from '../protocol-entry.ts'
import { logEngineDetails } from '../log-engine/subject-details.ts'
import { nodeNames } from '../simulation/node-names.ts'
import { explorablePbft } from './pbft-model.ts'
import { pbftJudgedBy } from './pbft-subject.ts'

export { attacks, type Attack } from './attacks.ts'
export { pbftJudgedBy, type PbftSettings } from './pbft-subject.ts'
export { LyingPbft } from './simulated-pbft.ts'

const liars = Object.fromEntries(nodeNames(26).map((id) => [id, 'equivocate']))

export const pbftSubject: ReturnType<typeof pbftJudgedBy> = pbftJudgedBy(judgeHistory, WatchesAndLocks)

export const pbftEntry: ProtocolEntry = {
  subjects: [
    registerSubject(pbftSubject, logEngineDetails({ pbft: { ...defaultPbftOptions, fastFailover: true }, liars })),
  ],
  models: [explorablePbft],
}
