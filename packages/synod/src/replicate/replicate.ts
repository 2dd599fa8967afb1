import type { Declares, MachineApi } from '../machine/index.ts'
import type { ReplicateOptions } from './options.ts'
import type { Replicated } from './replicated.ts'
import type * as Start from './start.ts'

/**
 * Starts one member of a cluster that replicates a state machine. Call it in each process, with the same `members` and
 * `machine`. It resolves once the member has opened its data directory and is listening for its peers. Commands
 * complete only while a quorum of the members is running.
 *
 * It waits up to 15 seconds for another process to release the directory, and without a limit for its own host name to
 * resolve. `signal` ends the wait.
 *
 * Throws a `TypeError` if the options are invalid. An error in the directory or the address has a `code`: `locked` if
 * another process uses the directory, `directory` or `address` if one of them is unusable, or a code of `Halt`, such as
 * `corrupt` or `incompatible`.
 */
export async function replicate<
  State,
  Command,
  Result,
  Piece = unknown,
  Effect = never,
  Api extends MachineApi = MachineApi,
>(
  // If the machine declares commands and queries, `Declares` lets TypeScript infer `Api` from them. `| object` admits
  // any other machine.
  options: ReplicateOptions<State, Command, Result, Piece, Effect> & { readonly machine: Declares<Api> | object },
): Promise<Replicated<State, Command, Result, Api>> {
  const { startReplicated } = await loadReplicate()
  return startReplicated(options) as Promise<Replicated<State, Command, Result, Api>>
}

let loaded: Promise<typeof Start> | undefined

/**
 * Loads the implementation on first use, so that programs that import something else from `synod` start faster. A
 * simulation calls this beforehand, because loading a module is real I/O.
 */
export function loadReplicate(): Promise<typeof Start> {
  loaded ??= import('./start.ts')
  return loaded
}
