import type { Halt, Milliseconds, NodeId } from '../../core/index.ts'
import { ScheduledEvent, type Schedule } from '../plan/schedule.ts'
import { VirtualClock } from './virtual-clock.ts'
import type { VirtualDisk } from './virtual-disk.ts'
import type { VirtualLink } from './virtual-link.ts'
import type { SimulatedNode } from '../simulated-node.ts'

/**
 * One simulated machine of a `World`: a disk and a clock that survive restarts, its outgoing links, and the process
 * that runs on it. Each run of that process, from a start to its end, is an _incarnation_.
 */
export class VirtualNode<Simulated extends SimulatedNode> {
  readonly id: NodeId
  /** The machine's position in the world, from 0. */
  readonly number: number
  readonly disk: VirtualDisk
  readonly clock: VirtualClock
  readonly links: Map<NodeId, VirtualLink> = new Map()
  /** The process, which is a member of the cluster. Undefined if it was killed or has never started. */
  member: Simulated | undefined
  /** The reason why the process stopped by itself, if it did. */
  halted: Halt | undefined
  /**
   * Identifies the current incarnation. It increases at every start and kill. Each event carries the `life` for which
   * it is meant, and is dropped if that is over.
   */
  life = 0
  /** The number of operations that have changed the disk, in all incarnations. */
  operations = 0
  /** The number of disk syncs that have completed, in all incarnations. */
  syncs = 0
  /** The number of frames (encoded messages) that the machine has handled from each peer, in all incarnations. */
  readonly received: Map<NodeId, number> = new Map()
  /**
   * @internal When the frame that this machine handled last was sent. The simulation numbers all its events in order,
   * and this is the number of the event in which the sender sent that frame.
   */
  lastFrameSent = 0
  /** The peers that have accepted this incarnation's handshake. It can send only to these. */
  readonly welcomedBy: Set<NodeId> = new Set()
  /** The peers to connect to, with their metadata. Undefined while the process is reading its disk. */
  contacts: Readonly<Record<NodeId, string>> | undefined
  /**
   * A _turn_ is the handling of one event. This is true if the process has asked the simulator to call its `flush`
   * method at the end of the current turn.
   */
  turnAsked = false
  /** No event is handled before this time, because the machine is paused or still handling an event. */
  busyUntil: Milliseconds = 0
  /** The events that arrived while the machine was busy, in order. */
  waiting: NodeEvent<Simulated>[] = []
  /** Whether `busyUntil` is due to a pause of the whole machine, and not to an event that takes long. */
  stalled = false
  /** How long a turn takes, in milliseconds. */
  turnTime: Milliseconds = 0
  /** No disk operation completes before this time. */
  diskStalledUntil: Milliseconds = 0

  /** `skew` is the clock's initial reading, and `ring` is called when its alarm is due. */
  constructor(id: NodeId, number: number, disk: VirtualDisk, schedule: Schedule, skew: Milliseconds, ring: () => void) {
    this.id = id
    this.number = number
    this.disk = disk
    this.clock = new VirtualClock(schedule, skew, ring)
  }

  /**
   * A process that stops by itself normally reveals a bug. This tells whether its disk has had a fault that excuses
   * such a stop.
   */
  get mayFailByDisk(): boolean {
    // `suffered` has the types of faults that have affected this disk.
    //
    // Two faults excuse a stop at any time. One is a failed sync. The other is a failed repair: the process rewrote a
    // bad block, but the disk put that write in the wrong place, so that a later write to the block failed.
    const { suffered, hasRefusedMissed: hasFailedAfterRepair } = this.disk
    if (suffered.has('failingSync') || hasFailedAfterRepair) return true

    // A lack of space or of file descriptors may prevent a start, but a running member must carry on. A member has no
    // `diskId` while it is still starting.
    const isStarting = this.member?.diskId === undefined
    return isStarting && (suffered.has('fullDisk') || suffered.has('noDescriptors'))
  }

  /** Returns whether the incarnation with the number `life` is still running. */
  lives(life: number): boolean {
    return this.life === life && this.halted === undefined
  }
}

/** Delivers an event to its node when the node is free. */
export interface NodeEventTarget<Simulated extends SimulatedNode> {
  deliver(event: NodeEvent<Simulated>): void
}

/**
 * An event for one incarnation of a node, such as the arrival of a message. When the event is due, the schedule calls
 * `happen`, which hands it to `target`. The target invokes `call` as soon as the node is free.
 */
export abstract class NodeEvent<Simulated extends SimulatedNode> extends ScheduledEvent {
  readonly target: NodeEventTarget<Simulated>
  readonly node: VirtualNode<Simulated>
  readonly life: number
  /** The code under which this kind of event is recorded in the run's trace. */
  readonly kind: number
  /** The number that identifies the event's contents in the trace, such as a checksum. */
  readonly detail: number

  constructor(
    target: NodeEventTarget<Simulated>,
    node: VirtualNode<Simulated>,
    life: number,
    kind: number,
    detail: number,
  ) {
    super()
    this.target = target
    this.node = node
    this.life = life
    this.kind = kind
    this.detail = detail
  }

  override happen(): void {
    this.target.deliver(this)
  }

  /** Runs the event on its node. */
  abstract call(): void
}
