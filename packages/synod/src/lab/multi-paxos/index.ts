import { defaultMultiPaxosOptions } from '../../protocols/multi-paxos/index.ts'
import { judgeHistory } from '../log-engine/checks/judge-history.ts'
import { WatchesAndLocks } from '../log-engine/watches-and-locks/watches-and-locks.ts'
import { logEngineDetails } from '../log-engine/subject-details.ts'
import { registerSubject, type ProtocolEntry } from '../protocol-entry.ts'
import { explorableMultiPaxos } from './multi-paxos-model.ts'
import { multiPaxosJudgedBy } from './multi-paxos-subject.ts'

export { multiPaxosJudgedBy } from './multi-paxos-subject.ts'

/** Multi-Paxos for the simulator, with the linearizability checker and all clients. */
export const multiPaxosSubject: ReturnType<typeof multiPaxosJudgedBy> = multiPaxosJudgedBy(
  judgeHistory,
  WatchesAndLocks,
)

/** The entry for Multi-Paxos in the registry, from which `synod simulate` and `synod explore` take their protocols. */
export const multiPaxosEntry: ProtocolEntry = {
  subjects: [
    registerSubject(
      multiPaxosSubject,
      logEngineDetails({ leaderPriorities: {}, multiPaxos: defaultMultiPaxosOptions }),
    ),
  ],
  models: [explorableMultiPaxos],
}
