import { defaultPbftOptions } from '../../protocols/pbft/index.ts'
import { judgeHistory } from '../log-engine/checks/judge-history.ts'
import { WatchesAndLocks } from '../log-engine/watches-and-locks/watches-and-locks.ts'
import { logEngineDetails } from '../log-engine/subject-details.ts'
import { registerSubject, type ProtocolEntry } from '../protocol-entry.ts'
import { nodeNames } from '../simulation/node-names.ts'
import { pbftContests } from './contest/contests.ts'
import { drawDrill } from './drills/draw-drill.ts'
import { explorablePbft } from './pbft-model.ts'
import { pbftWithReplicas, type pbftJudgedBy } from './pbft-subject.ts'
import { runReplicas } from './run-replicas.ts'

export { attacks, type Attack } from './attacks.ts'
export { pbftJudgedBy } from './pbft-subject.ts'
export type { PbftSettings } from './settings.ts'
export { LyingPbft } from './simulated-pbft.ts'

/**
 * The `liars` setting maps each Byzantine replica to its attack. The command line validates a plan's settings against
 * a sample, and accepts only the keys that the sample has. So this sample lists every node name, a to z.
 */
const liars = Object.fromEntries(nodeNames(26).map((id) => [id, 'equivocate']))

/** Samples of the settings that only drills have. */
const drillSettings = { abuses: ['bundles'], omissions: [{ node: 'a', types: ['commit'], at: 0, for: 1 }] }

/**
 * The _subject_, or system under test, that the simulator runs: the replicated store over PBFT. `judgeHistory` checks
 * its clients' history for linearizability, and `WatchesAndLocks` adds clients that watch keys and take locks.
 * `runReplicas` adds monitors to the honest replicas, and the faults that only drills have.
 */
export const pbftSubject: ReturnType<typeof pbftJudgedBy> = {
  ...pbftWithReplicas(runReplicas, judgeHistory, WatchesAndLocks),
  contests: pbftContests,
  drawDrill: (seed) => drawDrill(pbftSubject, seed),
}

/** PBFT's entry in the registry, from which `synod simulate` and `synod explore` take their protocols. */
export const pbftEntry: ProtocolEntry = {
  subjects: [
    // These are the samples of PBFT's own settings, to which `logEngineDetails` adds those that all log engines share.
    // The defaults leave out the optional `fastFailover`, so it is listed here to make it an accepted key.
    registerSubject(
      pbftSubject,
      logEngineDetails({ pbft: { ...defaultPbftOptions, fastFailover: true }, liars, ...drillSettings }),
    ),
  ],
  models: [explorablePbft],
}
