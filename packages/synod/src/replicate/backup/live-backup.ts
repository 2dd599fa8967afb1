/**
 * Implements `Replicated.backup`, which backs up a running member while commands continue. There are three steps:
 *
 * 1. `open` begins a snapshot that has every command that was committed before the call.
 * 2. The caller's `WriteBackup` function writes that snapshot, and verifies the file.
 * 3. `approve` waits up to `comparisonWaitMs` for the members to compare their states, which would reveal a wrong one.
 *    Only after that wait does the new backup replace the file.
 *
 * @module
 */
import { isError, Rejected, type SnapshotSource } from '../../core/index.ts'
import { abortable } from '../base/abort.ts'
import { withCallErrorPage } from '../base/manual.ts'
import type { Replica } from '../replica.ts'

/**
 * Writes a backup to `file`. It calls `open` with a path for temporary files, and writes the snapshot that this
 * returns. It then calls `approve`, and replaces `file` unless that throws.
 */
export type WriteBackup = (
  file: string,
  open: (scratch: string) => Promise<SnapshotSource>,
  signal: AbortSignal | undefined,
  approve: () => Promise<void>,
) => Promise<void>

/**
 * How long a finished backup waits for the members to compare the state that it holds. A large immutable state is
 * compared only rarely, so after this time the backup is accepted anyway, with a warning.
 */
const comparisonWaitMs = 5000

export async function backUpReplica(
  replica: Replica,
  writeBackup: WriteBackup,
  file: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { machine, reads } = replica
  // How many commands the state had applied when the snapshot began. `open` sets this, and `approve` reads it.
  let commandsInBackup = 0

  const open = async (scratch: string): Promise<SnapshotSource> => {
    const beginUnlessAborted = (): SnapshotSource | Error | undefined =>
      signal?.aborted === true ? undefined : beginSnapshot(machine, scratch)

    // Begin the snapshot within a linearizable read. If the read succeeds, `taken` is the callback's result.
    const read = await abortable(reads.linearizable(beginUnlessAborted), signal)
    if (isError(read)) throw signal?.aborted === true ? signal.reason : withCallErrorPage(read)

    const snapshot = read.taken
    // The callback begins no snapshot if the backup was aborted.
    if (snapshot === undefined) throw signal?.reason
    if (isError(snapshot)) throw snapshot

    commandsInBackup = machine.state.commands
    return snapshot
  }
  const approve = async (): Promise<void> => awaitComparison(replica, commandsInBackup, signal)

  await writeBackup(file, open, signal, approve)
}

/** This runs in a callback of the member, where an exception would halt the member, so an error is returned instead. */
function beginSnapshot(machine: Replica['machine'], scratch: string): SnapshotSource | Error {
  try {
    return machine.backup(scratch)
  } catch (error) {
    return isError(error) ? error : new Error(String(error))
  }
}

/**
 * Waits until the members have compared their states after this number of commands, and throws if the backup must be
 * discarded. A member that has just diverged does not know it yet, and must not replace a good backup with its state.
 */
async function awaitComparison(replica: Replica, commands: number, signal: AbortSignal | undefined): Promise<void> {
  const { local, comparison, state, transitions, parts } = replica
  const isCompared = (): boolean => !comparison.isPendingFor(commands)
  await abortable(local.waitFor(isCompared, local.now() + comparisonWaitMs), signal)
  if (isCompared()) return

  // The wait has ended without a comparison. That is acceptable only if it has merely timed out.
  signal?.throwIfAborted()
  if (local.refusal !== undefined) throw withCallErrorPage(local.refusal)
  if (state.isDoubted) throw withCallErrorPage(new Rejected(transitions.obstacle ?? state.name, { code: 'no-leader' }))
  parts.log.warn('the backup contains recent commands whose results the members have not compared yet')
}
