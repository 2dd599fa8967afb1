import { AsyncResource } from 'node:async_hooks'
import crypto from 'node:crypto'
import { startTimeout } from '../../platform/timeout.ts'
import type { MemberHost } from '../base/member-host.ts'

/** Gives a member the real clocks, timers and randomness of this process. `enter` calls into that member. */
export function processHost(enter: MemberHost['enter']): MemberHost {
  // The member applies the commands of many callers in one go. That work would inherit the `AsyncLocalStorage` context
  // of whichever caller triggered it. To prevent that, all its work runs in the context in which the member was
  // started.
  const context = new AsyncResource('synod')

  return {
    runtime: runtimeName(),
    enter: (call) => context.runInAsyncScope(enter, /* thisArg */ undefined, call),
    now: () => performance.now(),
    startTimer: (delay, ring) => {
      const timer = context.runInAsyncScope(startTimeout, /* thisArg */ undefined, ring, delay)
      // This timer need not keep the process alive: the member's sockets do that for as long as it runs.
      timer.unref()
      return () => clearTimeout(timer)
    },
    wallClock: () => Math.max(0, Date.now()),
    random: () => Math.random(),
    seed: () => crypto.randomUUID(),
  }
}

/** Bun and Deno also report a version of Node.js, which they imitate. */
function runtimeName(): string {
  const { bun, deno, node } = process.versions
  if (bun !== undefined) return `Bun ${bun}`
  if (deno !== undefined) return `Deno ${deno}`
  return `Node.js ${node}`
}
