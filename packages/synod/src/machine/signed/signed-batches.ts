import { assert } from '../../core/index.ts'
import type { Outcome } from '../values/outcome.ts'
import type { ClientCall } from '../system/clients.ts'
import type { SystemState } from '../system/system-state.ts'
import { pemOf, type BatchHead, type CommandBatch } from './batch.ts'
import { missingOutcome, outcomeTexts } from './outcomes.ts'

/** Returns whether the batch's signer has signed it, for this cluster. It must be the same on all members. */
export type VerifyBatch = (batch: CommandBatch) => boolean

/** The parts of the replicated state that batches use. */
interface BatchHost {
  readonly system: SystemState
  /** How many commands the cluster has applied so far. */
  readonly commands: number
}

/**
 * How far a batch has got. A member may have to postpone a command, and then applies the same batch again later. This
 * lets it continue with that command.
 */
interface Progress {
  /** The cluster's count of commands when the batch began. */
  readonly commandsBefore: number
  /** The outcomes of the commands that are done. */
  readonly outcomes: Outcome[]
}

/**
 * Under PBFT, a client that trusts no single member signs its commands in batches. `MachineState` passes each such
 * batch in the log to this class, which verifies it, applies it at most once, and stores its outcomes for the client to
 * fetch.
 *
 * The outcomes are kept in `system.signers`, a table with one record for each signing client. Ordinary clients have a
 * separate table, so nobody can write to a signing client's record without its private key.
 */
export class SignedBatches {
  private readonly host: BatchHost
  private readonly verify: VerifyBatch | undefined
  private progress: Progress | undefined

  constructor(host: BatchHost, verify: VerifyBatch | undefined) {
    this.host = host
    this.verify = verify
  }

  /**
   * Applies the batch, and returns its encoded outcomes. Returns undefined if it is forged, was applied before, or is
   * so old that the table may have forgotten it.
   *
   * `applyCommand` applies one command, and gets the client's public key in PEM format as `signer`. It may postpone the
   * command by throwing `Postponed`. That exception passes through this method, and leaves `progress` set for the
   * retry.
   */
  apply(batch: CommandBatch, applyCommand: (text: string, signer: string) => Outcome): string[] | undefined {
    const { host } = this
    // A batch that continues after a postponed command was admitted when it began.
    if (this.progress === undefined && !this.admits(batch)) return undefined

    this.progress ??= { commandsBefore: host.commands, outcomes: [] }
    const { commandsBefore, outcomes } = this.progress

    const signer = pemOf(batch.head.signer)
    // Skip the commands that already have an outcome from an earlier attempt.
    for (const text of batch.commands.slice(outcomes.length)) outcomes.push(applyCommand(text, signer))
    this.progress = undefined

    const texts = outcomeTexts(outcomes)
    this.remember(batch.head, commandsBefore, texts)
    return texts
  }

  /** Whether the batch is new, not too old, and really signed by its signer. */
  private admits(batch: CommandBatch): boolean {
    const { system, commands: commandsApplied } = this.host
    assert(this.verify !== undefined, 'a member that meets a signed batch can verify it')

    // Several members may propose the same batch. The table is asked first, so only the first copy costs a
    // verification.
    return system.signers.admits(asClientCall(batch.head), commandsApplied) && this.verify(batch)
  }

  /**
   * Records that the batch was applied, with its outcomes. If the table is full, the outcomes are recorded as
   * forgotten. Evicting other records to make room would let a few large batches remove them all.
   */
  private remember(head: BatchHead, commandsBefore: number, texts: readonly string[]): void {
    const { signers, options } = this.host.system
    const hasSpace = signers.length < options.limits.clientsLength
    const outcome: Outcome = hasSpace ? { type: 'answer', answer: texts } : { type: 'forgotten' }

    // This batch is new and its commands have already run, so `once` serves only to store the outcome.
    signers.once(asClientCall(head), commandsBefore, { apply: () => outcome, conclude: (known) => known })
  }

  /** Returns the stored outcomes of a batch, or undefined if it may still be applied. It does not verify the batch. */
  outcomesOf({ head, commands }: CommandBatch): readonly string[] | undefined {
    const { system, commands: commandsApplied } = this.host
    const call = asClientCall(head)

    // A member that has applied fewer commands than the client knew of lags behind, and cannot tell yet.
    const isLagging = commandsApplied < head.since
    if (isLagging || system.signers.admits(call, commandsApplied)) return undefined

    // The table no longer admits the batch, so it was applied or has expired. Its outcomes may have been forgotten.
    const stored = system.signers.outcomeOf(call)
    return stored?.type === 'answer' ? (stored.answer as string[]) : commands.map(() => missingOutcome)
  }
}

/** The table treats a whole batch as one call, of a client that is named by both its key and its ID. */
function asClientCall({ signer, id, sequence, lowest, since }: BatchHead): ClientCall {
  return { id: `${signer} ${id}`, sequence, lowest, since }
}
