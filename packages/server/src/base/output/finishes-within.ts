import { startTimeout } from 'synod/internal/runtime'

/** Waits for `work`, but no longer than `ms`. Returns whether it has finished. */
export async function finishesWithin(ms: number, work: Promise<unknown>): Promise<boolean> {
  let timer: NodeJS.Timeout | undefined
  const timeout = new Promise<boolean>((resolve) => (timer = startTimeout(() => resolve(false), ms)))
  return Promise.race([work.then(() => true), timeout]).finally(() => clearTimeout(timer))
}
