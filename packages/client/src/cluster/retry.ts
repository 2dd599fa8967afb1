import { setTimeout as sleep } from 'node:timers/promises'
import { Code } from 'synod/internal/grpc'
import { Rejected } from '../errors.ts'

// Helpers for work that must outlast an outage, such as waiting for a lock. Each takes a `stop` signal, and treats its
// abort as a normal end, not as an error.

/** The pause between attempts while no member responds. */
const pauseMs = 300

/** Whether the call failed only because no member could serve it. */
export function isOutage(error: unknown): boolean {
  return error instanceof Rejected && error.code === Code.unavailable
}

/** Whether the call failed because of an outage, a broken stream (`internal` or `unknown`) or an overloaded member. */
export function isTemporary(error: unknown): boolean {
  if (!(error instanceof Rejected)) return false
  const { code, message } = error
  return isOutage(error) || code === Code.internal || code === Code.unknown || message.includes('too many requests')
}

/** Waits before the next attempt, but no longer than until `stop` is aborted. */
export async function pause(stop: AbortSignal, ms: number = pauseMs): Promise<void> {
  await tryOnceUnlessStopped(stop, async () => sleep(ms, undefined, { signal: stop }))
}

/** Retries while no member responds. Returns undefined if `stop` is aborted first. */
export async function retryThroughOutage<Result>(
  stop: AbortSignal,
  attempt: () => Promise<Result>,
): Promise<Result | undefined> {
  while (!stop.aborted) {
    try {
      return await tryOnceUnlessStopped(stop, attempt)
    } catch (error) {
      if (!isOutage(error)) throw error
    }
    await pause(stop)
  }
  return undefined
}

/** Calls `attempt` once, and returns its result. If it fails after `stop` was aborted, returns undefined instead. */
export async function tryOnceUnlessStopped<Result>(
  stop: AbortSignal,
  attempt: () => Promise<Result>,
): Promise<Result | undefined> {
  try {
    return await attempt()
  } catch (error) {
    if (!stop.aborted) throw error
    return undefined
  }
}
