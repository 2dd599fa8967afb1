import type { Halt, Milliseconds } from '../../core/index.ts'
import type { Directory } from '../disk/directory.ts'
import type { MemberCore } from '../base/member-core.ts'

type Core = Pick<MemberCore, 'ports' | 'timers' | 'diskFailed' | 'halt'>

/**
 * Stops a member that was removed from the cluster. The member halts once two things have happened, in either order:
 *
 * - The reason is saved in the data directory, so that every later start can report it.
 * - A grace period has passed, in which the member sends its last messages. Its peers may need those to learn that the
 *   removal is committed.
 */
export class Removal {
  private readonly core: Core
  private readonly directory: Directory
  private readonly onBegin: () => void
  /** Undefined until the member learns of its removal. */
  private reason: string | undefined
  /** Whether the reason is durable in the data directory. */
  private isRecorded = false
  private isGraceOver = false

  constructor(core: Core, directory: Directory, onBegin: () => void) {
    this.core = core
    this.onBegin = onBegin
    this.directory = directory
    // The timer `halt` measures the grace period.
    core.timers.on('halt', () => this.halt())
  }

  get begun(): boolean {
    return this.reason !== undefined
  }

  /** Called when the member learns of its removal. `delay` is the length of the grace period. */
  begin(reason: string, delay: Milliseconds): void {
    if (this.begun) return

    this.reason = reason
    this.onBegin()
    this.core.ports.log.info(reason)
    this.core.timers.set('halt', delay)

    this.directory.writeRemoved({ reason }, (error) => {
      if (error !== undefined) return this.core.diskFailed(error)
      this.isRecorded = true
      this.haltIfReady()
    })
  }

  /** Ends the grace period. The member halts now if the reason is saved, and otherwise as soon as it is. */
  halt(): void {
    this.isGraceOver = true
    this.haltIfReady()
  }

  private haltIfReady(): void {
    if (this.isGraceOver && this.isRecorded) this.core.halt(removedHalt(this.reason ?? ''))
  }
}

export function removedHalt(reason: string): Halt {
  return { code: 'removed', message: `${reason}; its data directory may be deleted` }
}
