import type { MachineState } from '../../machine/index.ts'
import type { LocalMember, MachineMember } from '../base/local-member.ts'
import type { Signals } from '../base/signals.ts'
import type { ReplicaState } from '../base/states.ts'
import { Feed } from './feed.ts'

interface ChangesParts {
  readonly member: Pick<LocalMember, 'isNewCluster'>
  readonly machine: Pick<MachineState, 'storage' | 'awaitsMigration'>
  readonly replay: Pick<MachineMember['replay'], 'hasRestoredData'>
  readonly state: ReplicaState
  readonly signals: Signals
}

/**
 * Implements `Replicated.changes`, which streams the state of the user's machine each time that it changes.
 *
 * A starting member passes through many old states, and readers should not see those. So they get:
 *
 * 1. one state when the member has replayed the log on its own disk,
 * 2. another when it has caught up with the cluster, and
 * 3. every state after that.
 *
 * They get nothing while the state may not be read, for example because it may differ from the other members' states.
 */
export class Changes {
  private readonly parts: ChangesParts
  private readonly feed = new Feed<unknown>()
  /** Whether step 1 is over: readers have been given the state after the replay, or a later one. */
  private hasShownReplay = false

  constructor(parts: ChangesParts) {
    this.parts = parts

    const { state, signals } = parts
    // Any of these may complete step 1 or 2.
    signals.opened.on(() => this.catchUpReaders())
    signals.statusChanged.on(() => this.catchUpReaders())
    state.changed.on(() => this.catchUpReaders())
  }

  private get isReadable(): boolean {
    const { state, machine } = this.parts
    return state.allows.localReads && !machine.awaitsMigration
  }

  /** Whether the state is readable, and the member has caught up. A new cluster has nothing to catch up with. */
  private get isCurrent(): boolean {
    const { state, member } = this.parts
    return this.isReadable && (state.name !== 'catchingUp' || member.isNewCluster)
  }

  /** Whether the state is readable, and the member has restored the data on its own disk. */
  private get hasReplayed(): boolean {
    return this.isReadable && this.parts.replay.hasRestoredData
  }

  private readonly machineState = (): unknown => this.parts.machine.storage.state

  /** Called after each change of the machine's state. The feed remembers which readers have missed a skipped state. */
  publishOrSkip(): void {
    if (this.isCurrent) this.feed.add(this.machineState())
    else this.feed.skip()
  }

  /** Gives the current state to the readers that have missed it, at the moments of steps 1 and 2. */
  private catchUpReaders(): void {
    const hasJustReplayed = this.hasReplayed && !this.hasShownReplay
    if (!this.isCurrent && !hasJustReplayed) return

    this.hasShownReplay = true
    this.feed.refresh(this.machineState)
  }

  /** Ends the streams. If `why` is set, they end with an error. */
  end(why: string | undefined): void {
    this.feed.end(why)
  }

  /** Opens a stream, which `signal` ends. It begins with the current state, if that may be shown already. */
  from(signal: AbortSignal | undefined): AsyncGenerator<unknown, void, void> {
    const firstStates = (): unknown[] => (this.isCurrent || this.hasReplayed ? [this.machineState()] : [])
    return this.feed.from(firstStates, signal)
  }
}
