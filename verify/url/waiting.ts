import { setTimeout as sleep } from 'node:timers/promises'

/** Long enough that only a hang reaches it, even on a busy machine. */
export const timeLimitMs = 300_000

/** Repeats `attempt` until it returns true. `goal` completes the sentence "timed out before …". */
export async function until(goal: string, attempt: () => Promise<boolean>): Promise<void> {
  const deadline = performance.now() + timeLimitMs

  while (!(await attempt())) {
    if (performance.now() > deadline) throw new Error(`timed out before ${goal}`)
    await sleep(50)
  }
}
