// Makes the functions with which the playground simulates and records a run. Three things are needed for that:
//
// - A subject, which tells the simulator how to run a protocol and which invariants to check.
// - A lens, which tells the page how to show the protocol.
// - A plan, which lists one run's members, faults and requests.

import { present } from 'synod/internal/core'
import type { Plan, SimulatedNode, Subject } from 'synod/internal/simulator'
import type { HistoryJudge, WatchesAndLocks } from 'synod/internal/lab'
import type { Lens, Look } from './lens.ts'
import type { Recorded } from './recording.ts'
import { Recording } from './simulated.ts'

/** A function that starts recording a run of one protocol. It is unrelated to TypeScript's `Record<Key, Value>`. */
export type Record = (plan: Plan) => Recorded

/**
 * Pairs a protocol's subject with its lens. Each file in `lenses/` exports the result as `record`.
 *
 * The type parameters follow a member from the simulator to the page:
 * - `Simulated` is the object that runs the protocol.
 * - `Node` is its state, as the invariants see it.
 * - `Viewed` is the part of that state which the lens reads.
 * - `Shown` is the visible state that the lens makes of it.
 */
export function recorder<Simulated extends SimulatedNode, Node extends Viewed, Viewed, Shown extends Look>(
  subject: Subject<Simulated, Node>,
  lens: Lens<Viewed, Shown>,
): Record {
  // A lens that reads a part of a node can also be given the whole node.
  const nodeLens: Lens<Node, Shown> = lens
  return (plan) => new Recording(subject, nodeLens, plan)
}

/** The class of the simulated clients that watch keys and take locks. Undefined until `loadClientsOf` has loaded it. */
let LoadedExtraClients: typeof WatchesAndLocks | undefined

/** Call this before recording a plan. Few plans have clients that watch and lock, so their code is loaded on demand. */
export async function loadClientsOf({ settings }: Plan): Promise<void> {
  const needsExtraClients = typeof settings === 'object' && settings !== null && 'watchesAndLocks' in settings
  if (needsExtraClients) LoadedExtraClients = (await import('./watches-and-locks.ts')).WatchesAndLocks
}

/**
 * Like `recorder`, for a protocol that replicates the key-value store. The subject of such a protocol is built by
 * `subjectWith`, from a function that checks the clients' history at the end of the run, and from the extra clients.
 */
export function storeRecorder<Simulated extends SimulatedNode, Node extends Viewed, Viewed, Shown extends Look>(
  subjectWith: (checker: HistoryJudge, ExtraClients?: typeof WatchesAndLocks) => Subject<Simulated, Node>,
  lens: Lens<Viewed, Shown>,
): Record {
  const nodeLens: Lens<Node, Shown> = lens

  return (plan) => {
    // The checker's code is loaded only when the run ends, but the subject is built now. So the subject gets a
    // stand-in that forwards to the checker, and the recording calls `loadChecker` before the final checks.
    let checker: HistoryJudge | undefined
    const checkLater: HistoryJudge = (...args) => present(checker, 'the checker is loaded before the end')(...args)
    const loadChecker = async (): Promise<void> => {
      checker = (await import('./judge-history.ts')).judgeHistory
    }

    const subject = subjectWith(checkLater, LoadedExtraClients)
    return new Recording(subject, nodeLens, plan, loadChecker)
  }
}
