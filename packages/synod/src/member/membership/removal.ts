import type { Halt, Milliseconds } from '../../core/index.ts'
import type { Directory } from '../disk/directory.ts'
import type { MemberCore } from '../member-core.ts'

type Core = Pick<MemberCore, 'ports' | 'timers' | 'diskFailed' | 'halt'>

/**
 * Stops a member that was removed. The member first saves the reason in its directory, so that every later start
 * reports it. It halts only after its last messages were sent, because peers may learn from them that the removal is
 * committed.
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
    core.timers.on('halt', () => this.halt())
  }

  get begun(): boolean {
    return this.reason !== undefined
  }

  /** Called when the member learns of its removal. It halts after `delay`, or later if its disk is slow. */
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

  /** Called when the grace period for the last messages is over. The member halts once the reason is saved too. */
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
