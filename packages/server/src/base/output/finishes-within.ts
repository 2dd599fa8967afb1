import { startTimeout } from 'synod/internal/runtime'

/** Waits for `work`, but no longer than `ms`. Returns whether it has finished. */
export async function finishesWithin(ms: number, work: Promise<unknown>): Promise<boolean> {
  let timer: NodeJS.Timeout | undefined
  const timedOut = new Promise<boolean>((resolve) => {
    timer = startTimeout(() => resolve(false), ms)
  })
  const finished = work.then(() => true)
  return Promise.race([finished, timedOut]).finally(() => clearTimeout(timer))
}
