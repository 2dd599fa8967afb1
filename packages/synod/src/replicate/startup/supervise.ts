import type { Halt, Logger } from '../../core/index.ts'
import { keepState } from '../backup/kept-state.ts'
import { adviseOnReplacement } from '../joining/replacement-advice.ts'
import type { Replica } from '../replica.ts'

/**
 * Waits until the member stops. If it has halted by itself, releases its resources with `close`, and reports the
 * reason. `halted` resolves with that reason. If the user closes the member, `replica.closed` resolves with undefined.
 */
export async function supervise(
  replica: Replica,
  halted: Promise<Halt>,
  dataDirectory: string,
  close: () => Promise<void>,
): Promise<void> {
  const reason = await Promise.race([halted, replica.closed])
  const wasClosedByUser = reason === undefined
  if (wasClosedByUser) return

  const { joinsAutomatically = false, log } = replica.parts
  if (joinsAutomatically) adviseOnReplacement(reason.message, log)

  await keepWrongState(replica, dataDirectory, log)
  await close()
  replica.stopped(reason)
}

/**
 * If the member has halted because its state is damaged or differs from the majority's, saves that state for
 * inspection. Replaying the log might not reproduce it.
 */
async function keepWrongState(
  { member, machine, quarantine }: Replica,
  dataDirectory: string,
  log: Logger,
): Promise<void> {
  // Only a state that was found to be wrong, and so must be repaired, needs an inspection.
  if (!quarantine.hasHaltedForRepair) return

  // A state can be saved only if no log entry is partly applied.
  const isBetweenEntries = !machine.hasHalted && member.state.allows.saving
  if (!isBetweenEntries)
    return log.warn('the latest state is not saved for inspection, because the member stopped during a log entry')

  await keepState(dataDirectory, member.applied, machine).catch((error: unknown) =>
    log.error('cannot save the latest state for inspection', { error }),
  )
}
