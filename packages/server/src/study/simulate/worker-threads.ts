import { availableParallelism } from 'node:os'
import { Interruption } from '../../terminal/interruption.ts'
import type { SeedRange } from './campaign.ts'
import type { Protocol } from './protocols.ts'
import type { Scenario } from './files/scenario.ts'
import type { SimulateOptions } from './settings.ts'
import { Thread } from './thread.ts'

// Starts and stops the worker threads in which `synod simulate` runs a protocol.

/** The command's dependencies. Tests substitute faulty protocols. */
export interface SimulateEnvironment {
  readonly findProtocol: (argument: string) => Promise<Protocol>
  /** The module that each worker thread runs. */
  readonly program: URL
  /** A run counts as hung after this many milliseconds without an event. */
  readonly hangsAfter: number
}

/** The value of `--jobs`, or else one thread per core, but never more threads than seeds. */
export function threadCountOf({ jobs }: SimulateOptions, { seeds }: SeedRange): number {
  return Math.min(jobs ?? availableParallelism(), seeds ?? Infinity)
}

/** Starts worker threads for `use`, and stops them afterwards. Through `interruption`, `use` can react to Ctrl-C. */
export async function withThreads(
  { program, hangsAfter }: SimulateEnvironment,
  { argument }: Protocol,
  scenario: Scenario,
  count: number,
  use: (threads: readonly Thread[], interruption: Interruption) => Promise<number>,
): Promise<number> {
  const interruption = new Interruption()
  const threads = Array.from({ length: count }, () => new Thread(program, { protocol: argument, scenario }, hangsAfter))
  try {
    return await use(threads, interruption)
  } finally {
    await Promise.all(threads.map((thread) => thread.stop()))
    interruption.release()
  }
}
