/**
 * The errors with which the `Proposer` fails a command. `Rejected` means that it was not applied, and `Unknown` that it
 * may have been.
 *
 * @module
 */
import { Rejected, Unknown } from '../../core/index.ts'
import type { Outcome, Thrown } from '../../machine/index.ts'

/** The reasons for which the state machine refuses a command without running it, by error code. */
const refusals = {
  'key-reused': 'this idempotency key was already used for a different command or input: give each request its own key',
  'too-many-keys':
    'the idempotency keys have reached their limit of 256 MiB, and none has expired yet: lower `keyRetention` on all members, and finalize the Synod upgrade if it is held at level 1. Smaller results let more keys fit',
  expired: 'the cluster no longer remembers this client’s earlier calls',
} as const

export function refused(code: keyof typeof refusals): Rejected {
  return new Rejected(refusals[code], { code })
}

/**
 * The command has an idempotency key, or comes from a client. Older releases support neither, and the cluster's
 * _level_, which says what features its members may use, still allows such releases.
 */
export function needsHigherLevel(): Rejected {
  return new Rejected(
    'idempotency keys and clients need a finalized upgrade: run this Synod release on all members, and finalize it',
    { code: 'malformed' },
  )
}

export function overloaded(): Rejected {
  return new Rejected('timed out while earlier commands were in flight: the command was not applied', {
    code: 'overloaded',
  })
}

/**
 * The command's result is lost. Either `outcome` says that it was too large to keep, or there is no `outcome`, because
 * the session in which the cluster remembers this member's commands has expired.
 */
export function forgotten(outcome: Outcome | undefined): Unknown {
  const message =
    outcome === undefined
      ? 'the session expired before the result arrived: the command may have been applied'
      : 'the command was applied, but its result was too large to be kept for a retry'
  return new Unknown(message, { code: 'forgotten' })
}

/**
 * `apply` has thrown on this member. That counts as a rejection only once a majority of the members agrees, and their
 * vote has not ended in time.
 */
export function unconfirmed({ message }: Thrown): Unknown {
  return new Unknown(
    `\`apply\` threw an error on this member, but a majority has not confirmed the rejection: ${message}`,
    { code: 'timeout' },
  )
}

/** The command has an outcome on this member, but the member's state is still in doubt at the call's deadline. */
export function doubted(why: string | undefined): Unknown {
  return new Unknown(`the command may have been applied, but its result is withheld: ${why}`, { code: 'timeout' })
}
