import { defaultPaxosOptions } from '../../protocols/paxos/index.ts'
import { registerSubject, type ProtocolEntry } from '../protocol-entry.ts'
import { explorablePaxos } from './paxos-model.ts'
import { paxosSubject } from './paxos-subject.ts'

export { paxosSubject } from './paxos-subject.ts'

// A sample of each setting that a plan may have. The command line validates settings against it.
const paxos = { ...defaultPaxosOptions, quorums: { prepare: 2, accept: 2 }, distinguished: 'a' }
/** Only the playground reads `hideBallots`, but the replay files that it saves contain it. */
const settings = { paxos, lossyRounds: 0, hideBallots: false }

/** The entry for Paxos in the registry, from which `synod simulate` and `synod explore` take their protocols. */
export const paxosEntry: ProtocolEntry = {
  subjects: [registerSubject(paxosSubject, { settings })],
  models: [explorablePaxos],
}
