/**
 * Lets a starting member wait for a directory or an address that will soon be available. Some deployments start a new
 * process before they stop the old one, and a container may start before the name server knows its address.
 *
 * @module
 */
import { isIP } from 'node:net'
import type { Logger, Milliseconds } from '../core/index.ts'
import { startTimeout } from '../platform/index.ts'
import { StartFailed } from './start-failed.ts'
import { systemFailure } from './system-error.ts'

/** Functions that take this optional argument fail at once without it. */
export interface StartWaits {
  readonly log: Logger
  /** Ends a wait, which then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined
  /** Called with the reason when a wait begins, and with undefined when it ends. */
  readonly onWait?: ((reason: string | undefined) => void) | undefined
}

/** Something that prevents the start for now. */
export interface Obstacle {
  /** For the log, and for the errors of calls. */
  readonly reason: string
  /** After this time, the start fails. */
  readonly limit: Milliseconds
  /** After this time, the wait is unusual enough for a warning. */
  readonly warnAfter: Milliseconds
  /** The time between two attempts. */
  readonly period: Milliseconds
}

/** Repeats `attempt` for as long as it fails with an error for which `obstacleIn` returns an obstacle. */
export async function retryAtStart<Result>(
  attempt: () => Promise<Result>,
  obstacleIn: (error: StartFailed) => Obstacle | undefined,
  waits: StartWaits | undefined,
): Promise<Result> {
  if (waits === undefined) return attempt()

  let wait: Wait | undefined
  try {
    for (;;) {
      try {
        return await attempt()
      } catch (error) {
        const obstacle = error instanceof StartFailed ? obstacleIn(error) : undefined
        if (obstacle === undefined) throw error

        if (wait?.obstacle.reason !== obstacle.reason) wait = new Wait(obstacle, waits)
        if (wait.isOver) throw error
        await wait.pause()
      }
    }
  } finally {
    if (wait !== undefined) waits.onWait?.(undefined)
  }
}

/** The wait for one obstacle. */
export class Wait {
  readonly obstacle: Obstacle
  private readonly waits: StartWaits
  private readonly began = performance.now()
  private hasWarned = false

  constructor(obstacle: Obstacle, waits: StartWaits) {
    this.obstacle = obstacle
    this.waits = waits

    waits.onWait?.(obstacle.reason)
    if (obstacle.warnAfter > 0) waits.log.info(obstacle.reason)
  }

  private get waited(): Milliseconds {
    return performance.now() - this.began
  }

  get isOver(): boolean {
    return this.waited >= this.obstacle.limit
  }

  async pause(): Promise<void> {
    const { reason, warnAfter, period } = this.obstacle
    const { log, signal } = this.waits
    signal?.throwIfAborted()

    if (this.waited >= warnAfter && !this.hasWarned) {
      this.hasWarned = true
      log.warn(reason)
    }

    await sleep(period, signal)
    signal?.throwIfAborted()
  }
}

/** Resolves early if the signal is aborted. */
function sleep(delay: Milliseconds, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve) => {
    const wake = (): void => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', wake)
      resolve()
    }
    const timer = startTimeout(wake, delay)
    signal?.addEventListener('abort', wake)
  })
}

/** The limit covers a process manager's delay before it stops the old process, and that process's graceful stop. */
export function lockObstacle(directory: string): Obstacle {
  const reason = `waiting for another process to release ${directory}`
  return { reason, limit: 15_000, warnAfter: 5000, period: 100 }
}

/** Returns undefined if waiting would not help a failure to listen. */
export function addressObstacle({ detail, cause }: StartFailed): Obstacle | undefined {
  if (detail.code !== 'address') return undefined
  const { host, port } = detail

  switch (systemFailure(cause).code ?? '') {
    // The old process closes its last port just after it has released the directory.
    case 'EADDRINUSE': {
      const reason = `waiting for another process to release ${host}:${port}`
      return { reason, limit: 3000, warnAfter: Infinity, period: 100 }
    }

    case 'ENOTFOUND':
    case 'EAI_AGAIN':
    case 'EAI_FAIL': {
      const reason = `waiting for this member's host name ${host} to resolve: check the name, or set \`listen\` to an IP address`
      return { reason, limit: Infinity, warnAfter: 0, period: 500 }
    }

    // A name server may still give the address of the container that this one replaces.
    case 'EADDRNOTAVAIL': {
      if (isIP(host) !== 0) return undefined
      const reason = `waiting for this member's host name ${host} to resolve to an address of this machine`
      return { reason, limit: 60_000, warnAfter: 0, period: 500 }
    }

    default:
      return undefined
  }
}
