import type { TransportContext } from './context.ts'

/**
 * Whether to keep a connection whose silence has exceeded its limit by this many ticks. Resetting the connection to a
 * peer that is only busy would discard what is in transit, and the peer would take this member for dead.
 */
export function isSilenceExplained({ host, limits }: TransportContext, excessTicks: number): boolean {
  return host.expectsSilence() || excessTicks * limits.tick < host.silenceAllowance()
}
