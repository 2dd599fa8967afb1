import { defaultRaftOptions, Raft, raftCodec } from '../../protocols/raft/index.ts'
import { judgeHistory } from '../log-engine/checks/judge-history.ts'
import { runRestore } from '../log-engine/restore/run-restore.ts'
import { themedSettings } from '../log-engine/store/themed-settings.ts'
import { WatchesAndLocks } from '../log-engine/watches-and-locks/watches-and-locks.ts'
import { logEngineDetails } from '../log-engine/subject-details.ts'
import { registerSubject, type ProtocolEntry } from '../protocol-entry.ts'
import { explorableRaft } from './explorable-raft.ts'
import { raftContests } from './raft-contests.ts'
import { drawSettings, optionsOf, raftJudgedBy } from './raft-subject.ts'

export { explorableRaft } from './explorable-raft.ts'
export { raftContests } from './raft-contests.ts'
export { raftJudgedBy } from './raft-subject.ts'

/** Raft for the simulator, with the linearizability checker, all clients and restores. */
export const raftSubject: ReturnType<typeof raftJudgedBy> = {
  ...raftJudgedBy(judgeHistory, WatchesAndLocks),
  contests: raftContests,
  settingsForTheme: (theme, settings, stream) => themedSettings('raft', theme, settings, stream),
  runRestore: (context) =>
    runRestore(
      { drawSettings, codec: raftCodec, create: (env, settings) => new Raft(env, optionsOf(settings)) },
      context,
    ),
}

/** Raft's entry in the registry, from which `synod simulate` and `synod explore` take their protocols. */
export const raftEntry: ProtocolEntry = {
  subjects: [registerSubject(raftSubject, logEngineDetails({ leaderPriorities: {}, raft: defaultRaftOptions }))],
  models: [explorableRaft],
}
