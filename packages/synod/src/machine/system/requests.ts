// oxlint-disable no-restricted-globals -- a date is an argument here, and the clock is not read
import { isInstance } from '../../core/index.ts'
import type { Rules } from '../log/levels.ts'
import type { Requested } from '../log/operations.ts'
import { checkValue, encodeValue } from '../values/values.ts'
import { clockMax, isName } from './limits.ts'
import type { SystemState } from './system-state.ts'
import type { TimedRow } from './row-text.ts'

/** About how many characters a stored timer or event needs beside its name and value. */
const rowOverhead = 27

/**
 * Checks and collects the timers and events that one command requests through its context. They take effect only if the
 * command is applied, when `commitRequests` adds them to the state.
 *
 * Do not reword the errors. They can become a command's stored outcome, which must be the same in every release.
 */
export class Requests implements Requested {
  /** Each item is a timer to set, or the name of a timer to cancel, in the order of the requests. */
  readonly timers: (TimedRow | string)[] = []
  readonly events: string[] = []
  private readonly system: SystemState
  /** The length of all requests so far, which counts toward the limit for one command. */
  private length = 0

  constructor(system: SystemState, rules: Rules) {
    if (!rules.timersAndEvents)
      throw new Error(
        'timers and events need a finalized upgrade: run this Synod release on all members, and finalize it',
      )

    this.system = system
  }

  schedule(name: string, at: number | Date, command: unknown): void {
    const { timers: storedTimers, options } = this.system
    if (options.isByzantine)
      throw new TypeError(
        'timers do not work with pbft, because a faulty member could advance the time: use another engine',
      )

    checkName(name)
    const time = isInstance(at, Date) ? at.getTime() : at
    if (!Number.isFinite(time) || time > clockMax)
      throw new TypeError(`the time of timer ${name} must be a valid Date or milliseconds since 1970`)

    const value = this.encodeWithinLimit(command, 'command', name.length)

    // The limit is on the total length of the stored timers. Once it is reached, a new timer is accepted only if it
    // replaces one whose command is at least as long. Without that exception, a recurring timer would end because
    // others have used up the space.
    const isFull = storedTimers.length >= options.limits.timersLength
    if (isFull && value.length > this.replaceableLength(name))
      throw new RangeError('too many timers are pending: cancel some, or give them smaller commands')

    // A new timer has no attempts in `unchecked`.
    this.timers.push({ name, time: Math.max(0, Math.ceil(time)), value, unchecked: '' })
  }

  /** The length of the command that a new timer with this name would replace, or 0 if it would replace none. */
  private replaceableLength(name: string): number {
    const { pending, waiting } = this.system.timers
    return (pending.get(name) ?? waiting.get(name))?.value.length ?? 0
  }

  cancel(name: string): void {
    checkName(name)
    this.timers.push(name)
  }

  emit(event: unknown): void {
    this.events.push(this.encodeWithinLimit(event, 'event'))
  }

  /** Encodes a timer's command or an event, and counts it toward the limit. Only a timer has a name to count too. */
  private encodeWithinLimit(value: unknown, what: string, nameLength = 0): string {
    checkValue(value, what)
    const text = encodeValue(value, what)

    this.length += text.length + nameLength + rowOverhead
    if (this.length > this.system.options.limits.commandLength)
      throw new RangeError('the timers and events of one command exceed 8 MiB: split the command')
    return text
  }
}

export function commitRequests({ timers, events }: SystemState, requested: Requested, now: number): void {
  for (const timer of requested.timers) {
    if (typeof timer === 'string') timers.cancel(timer)
    else timers.schedule(timer)
  }
  for (const event of requested.events) events.add(event, now)
}

function checkName(name: unknown): void {
  if (!isName(name)) throw new TypeError('the name of a timer must be a string of 1 to 256 characters')
}
