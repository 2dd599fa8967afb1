import type { Socket } from 'node:net'

/** The longest delay of Node.js's timers, in milliseconds: 24.8 days. With a longer one, they fire at once. */
export const longestDelay: number = 2 ** 31 - 1

/**
 * Like `setTimeout`, for a delay of any length. A delay beyond the timer's limit is split into equal parts. With
 * `Infinity` it never fires.
 */
export function startTimeout(action: () => void, delay: number): NodeJS.Timeout {
  const needsSplitting = delay > longestDelay
  if (!needsSplitting) return setTimeout(action, delay)

  // One timer is restarted for each part, so the caller can cancel it at any time. For `Infinity`, `partsLeft` is
  // infinite too, and never reaches 0.
  let partsLeft = Math.ceil(delay / longestDelay)
  const part = Number.isFinite(delay) ? delay / partsLeft : longestDelay
  const timer = setTimeout(() => {
    partsLeft--
    if (partsLeft === 0) action()
    else timer.refresh()
  }, part)
  return timer
}

/** Like `setInterval`, but clamps the period to the timer's limit. */
export function startInterval(action: () => void, period: number): NodeJS.Timeout {
  return setInterval(action, Math.min(period, longestDelay))
}

/** Like `socket.setTimeout`, which throws for `Infinity`. Here `Infinity`, like 0, disables the timeout. */
export function limitIdleTime(socket: Pick<Socket, 'setTimeout'>, delay: number): void {
  socket.setTimeout(Number.isFinite(delay) ? Math.min(delay, longestDelay) : 0)
}
