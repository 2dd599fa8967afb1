import type { Milliseconds } from '../../core/index.ts'
import type { DiskManager } from '../disk/disk-manager.ts'
import type { Watermarks } from '../disk/watermarks.ts'
import type { Leadership } from '../leadership/leadership.ts'
import type { MemberCore } from '../base/member-core.ts'
import type { Requests } from '../requests/requests.ts'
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
 * Decides when the process of a stopping member may end. `wait` begins the stop, and `flush` takes it through these
 * steps:
 *
 * 1. Wait until the member is _drained_: it has handed over its leadership, and responded to its requests.
 * 2. Only after `saveAtEnd`: wait until `FinalSave` has saved the state. It also limits the wait in step 1.
 * 3. Record on disk how far the member got, and call the callbacks of `wait`.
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

  /**
   * Makes the stop also save the whole state, so that the next start replays no command. Before the save, the member
   * gets the time `grace` to finish its requests. When the stop is complete, the caller must call `FinalSave.finish`.
   */
  saveAtEnd(grace: Milliseconds): FinalSave {
    this.finalSave ??= new FinalSave(this.core, this.parts, grace)
    return this.finalSave
  }

  /** A halted member has nothing left to wait for. */
  halted(): void {
    for (const done of this.callbacks.splice(0)) done()
    this.finalSave?.finish('stopped')
  }

  /** Called at the end of each tick. Completes the stop if the member is ready for that. */
  flush(): void {
    const { state } = this.core
    if (this.callbacks.length === 0) return

    // The process must not end before a revert is recorded on disk. The member then halts, and `halted` completes the
    // stop.
    if (state.lifecycle.type === 'reverted') return

    if (state.runsEngine) {
      // Without a final save, a drained member is ready. With one, it is ready once that save has been written too.
      const isReady = this.finalSave === undefined ? this.isDrained : this.finalSave.advance(this.isDrained)
      if (!isReady) return
    }

    const callbacks = this.callbacks.splice(0)
    const done = (): void => callbacks.forEach((callback) => callback())

    // A member whose engine is not running has no progress to record, and one with a full disk cannot record any.
    if (state.runsEngine && this.parts.space.hasSpaceHere) this.recordProgress(done)
    else done()
  }

  /** Whether the member has handed over leadership, and has no request or entry in progress. */
  private get isDrained(): boolean {
    const { leadership, requests } = this.parts
    const { hooks, state } = this.core

    // Through a hook, the application may report requests of its own.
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

      // Report the final position to the peers, and save it on this member's disk.
      watermarks.report()
      watermarks.save(done)
    })

    // Start the journal's write now, instead of leaving it to a later tick.
    disk.journal.flush()
  }
}
