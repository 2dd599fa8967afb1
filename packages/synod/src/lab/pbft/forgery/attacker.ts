import type { Milliseconds, NodeId } from '../../../core/index.ts'
import type { Checkpoint, Message, PbftEnvironment, PbftOptions, Vouch } from '../../../protocols/pbft/index.ts'
import { checkpointStatement, snapshotStatement } from '../../../protocols/pbft/statements.ts'

/** A faulty replica's resources: its own environment and key, and the messages that it has received. */
export interface Attacker {
  readonly env: PbftEnvironment
  readonly replicas: readonly NodeId[]
  readonly options: PbftOptions
  /** The messages that the `replay` attack can send again. */
  readonly received: Message[]
  /** The request number of the attacker's own last request that was executed. */
  readonly lastExecuted: number
  /** Sends the message after a delay. */
  later(delay: Milliseconds, to: NodeId, message: Message): void
}

/**
 * Returns the checkpoint message with the attacker's signature. A "statement" is the data that a signature covers. It
 * includes the cluster's name, `options.instance`.
 */
export function signedCheckpoint({ env, options }: Attacker, { sequence, digest }: Checkpoint): Checkpoint {
  const signature = env.sign(checkpointStatement(options.instance, { sequence, digest }))
  return { type: 'checkpoint', sequence, digest, signature }
}

/**
 * A `vouch` message lists replicas that attest to a snapshot, with their signatures. This replaces each signature by
 * one that is made with the attacker's own key.
 */
export function signedVouch({ env, options }: Attacker, message: Vouch): Vouch {
  const signature = env.sign(snapshotStatement(options.instance, message))
  return { ...message, vouchers: message.vouchers.map(({ signer }) => ({ signer, signature })) }
}
