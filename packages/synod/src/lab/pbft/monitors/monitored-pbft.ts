import { overlay, type Command, type Index, type NodeId, type SnapshotId, type TimerName } from '../../../core/index.ts'
import type { Content, Message, Pbft, PbftEnvironment, PbftOptions } from '../../../protocols/pbft/index.ts'
import type { SingleMessage } from '../../../protocols/pbft/index.ts'
import { StartedPbft } from '../simulated-pbft.ts'
import type { Monitor } from './monitor.ts'

/** What a simulated run adds to an honest replica. */
interface Monitoring {
  monitorsOf(pbft: Pbft): readonly Monitor[]
  /** Whether a fault makes the replica miss this message from a peer. */
  isOmitted(message: SingleMessage): boolean
}

/** An honest replica that shows its inputs and its effects to monitors. */
export class MonitoredPbft extends StartedPbft {
  private readonly monitors: readonly Monitor[]
  private readonly monitoring: Monitoring

  constructor(env: PbftEnvironment, options: PbftOptions, onStart: (pbft: Pbft) => void, monitoring: Monitoring) {
    // `super` needs the list before the monitors can be created, because they need the replica.
    const monitors: Monitor[] = []
    super(reportingTo(monitors, env), options, onStart)
    monitors.push(...monitoring.monitorsOf(this))
    this.monitors = monitors
    this.monitoring = monitoring
  }

  override start(): void {
    super.start()
    for (const monitor of this.monitors) monitor.started?.()
  }

  override receive(message: Message, from: NodeId): void {
    // The replica calls this method again for each message in a bundle.
    if (message.type === 'bundle') return super.receive(message, from)
    if (from !== this.env.self && this.monitoring.isOmitted(message)) return

    for (const monitor of this.monitors) monitor.receiving?.(message, from)
    super.receive(message, from)
    for (const monitor of this.monitors) monitor.received?.(message, from)
  }

  override timeout(timer: TimerName): void {
    super.timeout(timer)
    if (timer === 'status') for (const monitor of this.monitors) monitor.ticked?.()
  }

  override compact(snapshot: SnapshotId, through: Index): void {
    super.compact(snapshot, through)
    for (const monitor of this.monitors) monitor.wroteSnapshot?.(snapshot)
  }

  protected override request(command: Command, content: Content): boolean {
    const isAccepted = super.request(command, content)
    for (const monitor of this.monitors) monitor.proposed?.(command.sequence, content, isAccepted)
    return isAccepted
  }
}

/** Returns an environment that shows each effect to the monitors, and then carries it out. */
function reportingTo(monitors: readonly Monitor[], env: PbftEnvironment): PbftEnvironment {
  const reportSent = (message: Message, isAhead: boolean): void => {
    if (message.type === 'bundle') for (const bundled of message.messages) reportSent(bundled, isAhead)
    else for (const monitor of monitors) monitor.sent?.(message, isAhead)
  }

  const effects: Pick<PbftEnvironment, 'send' | 'sendAhead' | 'persist' | 'decide' | 'reconfigured' | 'takeSnapshot'> =
    {
      send: (to, message) => {
        reportSent(message, false)
        env.send(to, message)
      },
      sendAhead: (to, message) => {
        reportSent(message, true)
        env.sendAhead(to, message)
      },
      persist: (record) => {
        for (const monitor of monitors) monitor.persisted?.(record)
        env.persist(record)
      },
      decide: (sequence, view, command) => {
        for (const monitor of monitors) monitor.decided?.(sequence)
        env.decide(sequence, view, command)
      },
      reconfigured: (membership, sequence) => {
        for (const monitor of monitors) monitor.reconfigured?.()
        env.reconfigured(membership, sequence)
      },
      takeSnapshot: (id) => {
        for (const monitor of monitors) monitor.requestedSnapshot?.(id)
        env.takeSnapshot(id)
      },
    }
  return overlay(env, effects)
}
