import { assert } from '../../core/index.ts'
import type { Outcome } from '../sessions.ts'
import type { ClientCall } from '../system/clients.ts'
import type { SystemState } from '../system/system-state.ts'
import { pemOf, type BatchHead, type CommandBatch } from './batch.ts'
import { missingOutcome, outcomeTexts } from './outcomes.ts'

/** Returns whether the batch's signer has signed it, for this cluster. It must be the same on all members. */
export type VerifyBatch = (batch: CommandBatch) => boolean

/** The parts of the replicated state that batches use. */
interface BatchHost {
  readonly system: SystemState
  readonly commands: number
}

/** A batch whose commands are being applied. A command may be postponed, and the batch then continues with it. */
interface Progress {
  readonly commandsBefore: number
  readonly outcomes: Outcome[]
}

/**
 * Under PBFT, a client that trusts no single member signs its commands in batches. `MachineState` passes each such
 * batch in the log to this class, which verifies it, applies it at most once, and stores its outcomes for the client to
 * fetch.
 *
 * The table of signers is apart from that of other clients, so nobody can write to a client's record without its
 * private key.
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
   * Returns the outcomes, or undefined if the batch is forged, was applied before, or is too old to tell. `applyCommand`
   * gets the signer's key in PEM format, and may throw `Postponed`.
   */
  apply(batch: CommandBatch, applyCommand: (text: string, signer: string) => Outcome): string[] | undefined {
    const { host } = this
    // A batch that continues after a postponed command was admitted when it began.
    if (this.progress === undefined && !this.admits(batch)) return undefined

    this.progress ??= { commandsBefore: host.commands, outcomes: [] }
    const { commandsBefore, outcomes } = this.progress

    const signer = pemOf(batch.head.signer)
    for (const text of batch.commands.slice(outcomes.length)) outcomes.push(applyCommand(text, signer))
    this.progress = undefined

    const texts = outcomeTexts(outcomes)
    this.remember(batch.head, commandsBefore, texts)
    return texts
  }

  /** Whether the batch is new, not too old, and really signed by its signer. */
  private admits(batch: CommandBatch): boolean {
    const { system, commands } = this.host
    assert(this.verify !== undefined, 'a member that meets a signed batch can verify it')

    // Several members may propose the same batch, and only the first copy should cost a verification.
    return system.signers.admits(callOf(batch.head), commands) && this.verify(batch)
  }

  /**
   * Records that the batch was applied, with its outcomes. If the table is full, it records them as forgotten. If it
   * evicted other records instead, a few large batches could remove them all.
   */
  private remember(head: BatchHead, commandsBefore: number, texts: readonly string[]): void {
    const { signers, options } = this.host.system
    const hasSpace = signers.length < options.limits.clientsLength
    const outcome: Outcome = hasSpace ? { type: 'answer', answer: texts } : { type: 'forgotten' }

    signers.once(callOf(head), commandsBefore, { apply: () => outcome, conclude: (known) => known })
  }

  /** Returns the stored outcomes of a batch, or undefined if it may still be applied. It does not verify the batch. */
  outcomesOf({ head, commands }: CommandBatch): readonly string[] | undefined {
    const { system, commands: count } = this.host
    const call = callOf(head)

    // `since` is a count of commands that the client has seen. A member that has applied fewer lags, and cannot tell yet.
    if (count < head.since || system.signers.admits(call, count)) return undefined

    const stored = system.signers.outcomeOf(call)
    return stored?.type === 'answer' ? (stored.answer as string[]) : commands.map(() => missingOutcome)
  }
}

function callOf({ signer, id, sequence, lowest, since }: BatchHead): ClientCall {
  return { id: `${signer} ${id}`, sequence, lowest, since }
}
