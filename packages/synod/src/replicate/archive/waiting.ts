import { withResolvers } from '../../platform/with-resolvers.ts'
import type { ArchiveParts } from './parts.ts'

/** How often `checkedTime` asks whether the members have compared their clocks. */
const clockPollMs = 20

export async function sleep({ host }: Pick<ArchiveParts, 'host'>, delayMs: number): Promise<void> {
  return new Promise((resolve) => host.startTimer(delayMs, resolve))
}

/** Returns the result of the work, or undefined after the time limit. The work itself goes on. */
export async function within<Result>(
  { host }: Pick<ArchiveParts, 'host'>,
  limitMs: number,
  work: Promise<Result>,
): Promise<Result | undefined> {
  const timeout = withResolvers<undefined>()
  const cancel = host.startTimer(limitMs, () => timeout.resolve(undefined))
  try {
    return await Promise.race([work, timeout.promise])
  } finally {
    cancel()
  }
}

/** Waits for a time that a majority of the voters' clocks has reached. */
export async function checkedTime(parts: Pick<ArchiveParts, 'host' | 'clock'>, signal: AbortSignal): Promise<number> {
  for (;;) {
    signal.throwIfAborted()
    const time = parts.clock.estimate()
    if (time !== undefined) return time
    await sleep(parts, clockPollMs)
  }
}
