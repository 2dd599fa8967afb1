import { messageOf } from '../../core/index.ts'
import type { Declares, MachineApi } from '../../machine/index.ts'
import type { SimulatedReplicasOptions } from './simulated-replicas-options.ts'
import { SimulatedReplicas } from './simulated-replicas.ts'

// Every runtime has this function, but the library is compiled without the type declarations of any runtime.
declare function queueMicrotask(callback: () => void): void

/** Options for `simulateReplicas`. */
export interface SimulateReplicasOptions<
  State,
  Command,
  Result,
  Piece,
  Effect = never,
> extends SimulatedReplicasOptions<State, Command, Result, Piece, Effect> {
  /** The number of seeds to run, starting at 1. Default: 20. */
  readonly seeds?: number
  /** Runs only this seed, for example to reproduce a failure. */
  readonly seed?: number
}

/**
 * Tests a state machine as `replicate` runs it, in simulated clusters whose members crash, lose power and are
 * partitioned. `scenario` proposes and reads through the replicas, and throws if it finds an error. To stay
 * deterministic, it must await only the replicas and `sleep`.
 *
 * Rejects at the first failure, with an error that names the seed.
 */
export async function simulateReplicas<
  State,
  Command,
  Result,
  Piece = unknown,
  Effect = never,
  Api extends MachineApi = MachineApi,
>(
  options: SimulateReplicasOptions<State, Command, Result, Piece, Effect> & {
    // This lets TypeScript infer `Api` from a machine that declares one. Through `object`, any other machine passes
    // too.
    readonly machine: Declares<Api> | object
  },
  scenario: (replicas: SimulatedReplicas<State, Command, Result, Piece, Effect, Api>) => Promise<void>,
): Promise<void> {
  await refuseFakeMicrotasks()

  const firstSeed = options.seed ?? 1
  const { seeds = 20 } = options
  const lastSeed = options.seed ?? seeds
  // A simulation without a run would pass, although it has checked nothing. The comparison also fails for NaN.
  const hasRun = firstSeed <= lastSeed
  if (!hasRun)
    throw new TypeError(`seeds must be at least 1, and seed must be a number, but the last seed is ${lastSeed}`)

  for (let seed = firstSeed; seed <= lastSeed; seed++) {
    try {
      const replicas = new SimulatedReplicas<State, Command, Result, Piece, Effect, Api>(options, seed)
      await replicas.play(scenario)
    } catch (error) {
      const message = messageOf(error)
      throw new Error(`${message}\n\nIt happens again with \`seed: ${seed}\`.`, { cause: error })
    }
  }
}

/**
 * Throws if `queueMicrotask` does not work, as under Jest's fake timers. Replicas depend on that function, so the
 * scenario would otherwise wait until its time is up.
 */
async function refuseFakeMicrotasks(): Promise<void> {
  const probe = { hasRun: false }

  // A real microtask runs before the code after the `await`, because it was queued first.
  queueMicrotask(() => {
    probe.hasRun = true
  })
  await Promise.resolve()
  if (probe.hasRun) return

  throw new Error(
    'simulateReplicas needs the real queueMicrotask, but fake timers have replaced it: use real timers, or in Jest ' +
      "pass `doNotFake: ['queueMicrotask']` to useFakeTimers",
  )
}
