// Makes the functions with which the playground simulates and records a run. A subject tells the simulator how to run
// a protocol, a lens tells the page how to show it, and a plan lists one run's members, faults and requests.

import { present } from 'synod/internal/core'
import type { Plan, SimulatedNode, Subject } from 'synod/internal/simulator'
import type { HistoryJudge, WatchesAndLocks } from 'synod/internal/lab'
import type { Lens, Look } from './lens.ts'
import { Recording, type Recorded } from './recording.ts'

/** A function that starts recording a run of one protocol. It is unrelated to TypeScript's `Record<Key, Value>`. */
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

/** The class of the simulated clients that watch keys and take locks. Undefined until `loadClientsOf` has loaded it. */
let ExtraClients: typeof WatchesAndLocks | undefined

/** Few runs have clients that watch and lock, so their code is loaded for the first such plan. */
export async function loadClientsOf({ settings }: Plan): Promise<void> {
  if (typeof settings === 'object' && settings !== null && 'watchesAndLocks' in settings)
    ExtraClients = (await import('./watches-and-locks.ts')).WatchesAndLocks
}

/**
 * Like `recorder`, for a protocol that replicates the key-value store. Its subject needs a checker for the clients'
 * history. That checker's code is loaded only when a run ends, so the subject gets a function that calls it then.
 */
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
