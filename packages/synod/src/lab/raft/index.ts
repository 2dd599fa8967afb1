import { defaultRaftOptions } from '../../protocols/raft/index.ts'
import { judgeHistory } from '../log-engine/checks/judge-history.ts'
import { WatchesAndLocks } from '../log-engine/watches-and-locks/watches-and-locks.ts'
import { logEngineDetails } from '../log-engine/subject-details.ts'
import { registerSubject, type ProtocolEntry } from '../protocol-entry.ts'
import { explorableRaft } from './explorable-raft.ts'
import { raftJudgedBy } from './raft-subject.ts'

export { explorableRaft } from './explorable-raft.ts'
export { raftJudgedBy } from './raft-subject.ts'

/** Raft for the simulator, with the linearizability checker and all clients. */
export const raftSubject: ReturnType<typeof raftJudgedBy> = raftJudgedBy(judgeHistory, WatchesAndLocks)

/** Raft's entry in the registry, from which `synod simulate` and `synod explore` take their protocols. */
export const raftEntry: ProtocolEntry = {
  subjects: [registerSubject(raftSubject, logEngineDetails({ leaderPriorities: {}, raft: defaultRaftOptions }))],
  models: [explorableRaft],
}
