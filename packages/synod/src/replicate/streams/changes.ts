import type { MachineState } from '../../machine/index.ts'
import type { LocalMember, MachineMember } from '../local-member.ts'
import type { Signals } from '../signals.ts'
import type { ReplicaState } from '../states.ts'
import { Feed } from './feed.ts'

interface ChangesParts {
  readonly member: Pick<LocalMember, 'isNewCluster'>
  readonly machine: Pick<MachineState, 'storage' | 'awaitsMigration'>
  readonly replay: Pick<MachineMember['replay'], 'hasRestoredData'>
  readonly state: ReplicaState
  readonly signals: Signals
}

/**
 * Implements `Replicated.changes`.
 *
 * Streams a machine's states, but not the history through which a starting member passes. Readers get one state when
 * the member has replayed its own log, another when it has caught up with the cluster, and every state after that.
 * They get none while the state is in doubt.
 */
export class Changes {
  private readonly parts: ChangesParts
  private readonly feed = new Feed<unknown>()
  /** Whether readers have been given the state that the replay has restored. */
  private hasShownReplay = false

  constructor(parts: ChangesParts) {
    this.parts = parts

    const { state, signals } = parts
    signals.changed.on(() => this.changed())
    signals.opened.on(() => this.refresh())
    signals.statusChanged.on(() => this.refresh())
    state.changed.on(() => this.refresh())
  }

  private get isReadable(): boolean {
    const { state, machine } = this.parts
    return state.allows.localReads && !machine.awaitsMigration
  }

  /** Whether the member has passed through its history, and its state is in no doubt. */
  private get isCurrent(): boolean {
    const { state, member } = this.parts
    return this.isReadable && (state.name !== 'catchingUp' || member.isNewCluster)
  }

  private get hasReplayed(): boolean {
    return this.isReadable && this.parts.replay.hasRestoredData
  }

  private readonly currentState = (): unknown => this.parts.machine.storage.state

  private changed(): void {
    if (this.isCurrent) this.feed.add(this.currentState())
    else this.feed.skip()
  }

  /**
   * Gives the current state to the readers that have missed it: once after the replay, and when the member is current.
   */
  private refresh(): void {
    const showsReplay = this.hasReplayed && !this.hasShownReplay
    if (!this.isCurrent && !showsReplay) return

    this.hasShownReplay = true
    this.feed.refresh(this.currentState)
  }

  /** Ends the streams. If `why` is set, they end with an error. */
  end(why: string | undefined): void {
    this.feed.end(why)
  }

  from(signal: AbortSignal | undefined): AsyncGenerator<unknown, void, void> {
    return this.feed.from(() => (this.isCurrent || this.hasReplayed ? [this.currentState()] : []), signal)
  }
}
