import type { Arena } from './arena.ts'
import type { Setup } from './conditions.ts'

/** Advances the clock by one status interval, and fires the timers that are then due. */
export function passStatusInterval(arena: Arena<Setup>, firing: 'all timers' | 'no view-change timer'): void {
  arena.now += arena.conditions.options.statusInterval

  for (const replica of arena.running()) {
    for (const [timer, deadline] of replica.timers) {
      const isHeld = timer === 'viewChange' && firing === 'no view-change timer'
      if (deadline > arena.now || isHeld) continue

      arena.context.log?.(replica.id, `fires its ${timer} timer`)
      replica.timers.delete(timer)
      arena.handle(replica, () => replica.engine.timeout(timer))
    }
  }
}
