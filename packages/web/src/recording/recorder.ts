import { present } from 'synod/internal/core'
import type { Plan, SimulatedNode, Subject } from 'synod/internal/simulator'
import type { HistoryJudge, WatchesAndLocks } from 'synod/internal/lab'
import type { Lens, Look } from './lens.ts'
import { Recording, type Recorded } from './recording.ts'

/** Starts recording a run of one protocol. */
export type Record = (plan: Plan) => Recorded

/**
 * Pairs a protocol's simulator subject with its lens. Each file in `lenses/` exports the result as `record`. A lens may
 * read only a part (`Viewed`) of the node that the subject's invariants see.
 */
export function recorder<Simulated extends SimulatedNode, Node extends Viewed, Viewed, Shown extends Look>(
  subject: Subject<Simulated, Node>,
  lens: Lens<Viewed, Shown>,
): Record {
  const nodeLens: Lens<Node, Shown> = lens
  return (plan) => new Recording(subject, nodeLens, plan)
}

let ExtraClients: typeof WatchesAndLocks | undefined

/** Few runs have clients that watch and lock, so their code is loaded for the first such plan. */
export async function loadClientsOf({ settings }: Plan): Promise<void> {
  if (typeof settings === 'object' && settings !== null && 'watchesAndLocks' in settings)
    ExtraClients = (await import('./watches-and-locks.ts')).WatchesAndLocks
}

/** Like `recorder`, for the replicated store. The history checker is loaded when a run ends. */
export function storeRecorder<Simulated extends SimulatedNode, Node extends Viewed, Viewed, Shown extends Look>(
  subjectWith: (checker: HistoryJudge, ExtraClients?: typeof WatchesAndLocks) => Subject<Simulated, Node>,
  lens: Lens<Viewed, Shown>,
): Record {
  const nodeLens: Lens<Node, Shown> = lens

  return (plan) => {
    let checker: HistoryJudge | undefined
    const subject = subjectWith(
      (...seen) => present(checker, 'the checker is loaded before the end')(...seen),
      ExtraClients,
    )

    return new Recording(subject, nodeLens, plan, async () => {
      checker = (await import('./judge-history.ts')).judgeHistory
    })
  }
}
