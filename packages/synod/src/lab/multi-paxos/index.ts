import { defaultMultiPaxosOptions, MultiPaxos, multiPaxosCodec } from '../../protocols/multi-paxos/index.ts'
import { judgeHistory } from '../log-engine/checks/judge-history.ts'
import { runRestore } from '../log-engine/restore/run-restore.ts'
import { themedSettings } from '../log-engine/store/themed-settings.ts'
import { WatchesAndLocks } from '../log-engine/watches-and-locks/watches-and-locks.ts'
import { logEngineDetails } from '../log-engine/subject-details.ts'
import { registerSubject, type ProtocolEntry } from '../protocol-entry.ts'
import { explorableMultiPaxos } from './multi-paxos-model.ts'
import { multiPaxosContests } from './multi-paxos-contests.ts'
import { drawSettings, multiPaxosJudgedBy, optionsOf } from './multi-paxos-subject.ts'

export { multiPaxosContests } from './multi-paxos-contests.ts'
export { multiPaxosJudgedBy } from './multi-paxos-subject.ts'

/**
 * Multi-Paxos for the simulator. `judgeHistory` checks that the clients' operations are linearizable, and
 * `WatchesAndLocks` adds the clients that use watches, leases and locks.
 */
export const multiPaxosSubject: ReturnType<typeof multiPaxosJudgedBy> = {
  ...multiPaxosJudgedBy(judgeHistory, WatchesAndLocks),
  contests: multiPaxosContests,
  settingsForTheme: (theme, settings, stream) => themedSettings('multiPaxos', theme, settings, stream),
  runRestore: (context) =>
    runRestore(
      { drawSettings, codec: multiPaxosCodec, create: (env, settings) => new MultiPaxos(env, optionsOf(settings)) },
      context,
    ),
}

/** The entry for Multi-Paxos in the registry, from which `synod simulate` and `synod explore` take their protocols. */
export const multiPaxosEntry: ProtocolEntry = {
  subjects: [
    registerSubject(
      multiPaxosSubject,
      // These are samples of the engine's own settings. Their names and types serve to validate a user's plan.
      logEngineDetails({ leaderPriorities: {}, multiPaxos: defaultMultiPaxosOptions }),
    ),
  ],
  models: [explorableMultiPaxos],
}
