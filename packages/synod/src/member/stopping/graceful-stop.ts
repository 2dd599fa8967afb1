import type { Milliseconds } from '../../core/index.ts'
import type { DiskManager } from '../disk/disk-manager.ts'
import type { Watermarks } from '../disk/watermarks.ts'
import type { Leadership } from '../leadership/leadership.ts'
import type { MemberCore } from '../member-core.ts'
import type { Requests } from '../requests.ts'
import type { Snapshots } from '../snapshots/snapshots.ts'
import { FinalSave, type FinalSaveCore, type FinalSaveParts } from './final-save.ts'

type Core = FinalSaveCore & Pick<MemberCore, 'engine' | 'effects'>

interface Parts extends FinalSaveParts {
  readonly leadership: Pick<Leadership, 'needsSuccessor'>
  readonly requests: Pick<Requests, 'areOutstanding'>
  readonly snapshots: Pick<Snapshots<never>, 'saveStored' | 'taker' | 'compaction'>
  readonly disk: Pick<DiskManager<unknown>, 'journal'>
  /** Returns undefined until the directory has been read, or if watermarks are turned off. */
  watermarks(): Watermarks | undefined
}

/**
 * Decides when the process of a stopping member may end: once it has a successor, has responded to its requests, and
 * has recorded how far it got.
 */
export class GracefulStop {
  private readonly core: Core
  private readonly parts: Parts
  /** The callbacks of `wait`. While there are none, the member is not stopping. */
  private readonly callbacks: (() => void)[] = []
  private finalSave: FinalSave | undefined

  constructor(core: Core, parts: Parts) {
    this.core = core
    this.parts = parts
  }

  /** Calls `done` when the process may end. */
  wait(done: () => void): void {
    this.callbacks.push(done)
  }

  /** Makes the stop end with a save of the state. It is complete when `FinalSave.finish` is called. */
  saveAtEnd(grace: Milliseconds): FinalSave {
    this.finalSave ??= new FinalSave(this.core, this.parts, grace)
    return this.finalSave
  }

  /** A halted member has nothing left to wait for. */
  halted(): void {
    for (const done of this.callbacks.splice(0)) done()
    this.finalSave?.finish('stopped')
  }

  /** Called at the end of each tick. */
  flush(): void {
    const { state } = this.core
    if (this.callbacks.length === 0) return

    // The data directory has proved to be an older copy. The process must not end before that is recorded. The member
    // then halts, and `halted` calls the callbacks.
    if (state.lifecycle.type === 'reverted') return

    if (state.runsEngine) {
      const isReady = this.finalSave?.advance(this.isDrained) ?? this.isDrained
      if (!isReady) return
    }

    const callbacks = this.callbacks.splice(0)
    const done = (): void => callbacks.forEach((callback) => callback())
    if (state.runsEngine && this.parts.space.hasSpaceHere) this.recordProgress(done)
    else done()
  }

  /** Whether the member has handed over leadership, and has no request or entry in progress. */
  private get isDrained(): boolean {
    const { leadership, requests } = this.parts
    const { hooks, state } = this.core

    const hasRequests = requests.areOutstanding || hooks.hasRequests?.() === true
    return !leadership.needsSuccessor && !hasRequests && state.allows.stopping
  }

  /** Saves the state machine's own files, the commit index and the watermarks, and then calls `done`. */
  private recordProgress(done: () => void): void {
    const { engine, effects } = this.core
    const { snapshots, disk } = this.parts
    snapshots.saveStored()

    // Record the commit index, so that the next start knows everything that was committed.
    engine.persistDecided?.()
    effects.onceDurable(() => {
      const watermarks = this.parts.watermarks()
      if (watermarks === undefined) return done()

      watermarks.report()
      watermarks.save(done)
    })
    disk.journal.flush()
  }
}
