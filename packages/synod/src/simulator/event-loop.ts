import type { FaultName } from './plan/faults.ts'
import type { Schedule } from './plan/schedule.ts'
import type { SimulatedNode } from './simulated-node.ts'
import type { Trace } from './trace.ts'
import type { NodeEvent, VirtualNode } from './virtual/virtual-node.ts'

/** What the event loop needs from the simulated world. */
interface EventLoopWorld<Simulated extends SimulatedNode> {
  /** The simulated clock, with the callbacks that are due at later times. */
  readonly schedule: Schedule
  /** Is told of every event that runs. */
  readonly trace: Trace
  /** Called after each event with the node that handled it. */
  readonly onEvent: ((node: VirtualNode<Simulated>) => void) | undefined
  /** Counts a fault that took effect. */
  count(fault: FaultName): void
}

/** Unwinds the stack of a process that was killed during an event, so that the rest of its handler does not run. */
export class ProcessKilled extends Error {}

/**
 * Runs the events of simulated nodes. Each node handles one event at a time, in order of arrival. For example, if a
 * node needs 10 ms per event (`turnTime`), the events that arrive at 1, 2 and 3 ms run at 1, 11 and 21 ms.
 *
 * Each event is meant for one `life` of its node, which is one run of its process. It is dropped if that has ended,
 * which `node.lives(life)` checks. A node handles no event before the time `busyUntil`, and queues them in `waiting`.
 */
export class EventLoop<Simulated extends SimulatedNode> {
  private readonly world: EventLoopWorld<Simulated>

  constructor(world: EventLoopWorld<Simulated>) {
    this.world = world
  }

  /** Runs an event now if its node is free, and otherwise queues it. */
  deliver(event: NodeEvent<Simulated>): void {
    const { world } = this
    const { node, life } = event
    if (!node.lives(life)) return
    const isFree = node.busyUntil <= world.schedule.now && node.waiting.length === 0
    if (isFree) {
      this.runEvent(event)
      return
    }

    // A pause (`stalled`) or a slow process (`turnTime`) counts as a fault once it has delayed an event.
    if (node.stalled || node.turnTime > 0) world.count(node.stalled ? 'stall' : 'slow')

    node.waiting.push(event)
    // Only the first event in the queue schedules a wake-up. `runQueuedEvent` schedules the later ones.
    if (node.waiting.length === 1) world.schedule.at(node.busyUntil, () => this.runQueuedEvent(node, life))
  }

  private runEvent(event: NodeEvent<Simulated>): void {
    const { node, life, kind, detail } = event
    const { now } = this.world.schedule

    if (node.turnTime > 0) node.busyUntil = now + node.turnTime
    this.world.trace.event(kind, now, node.number, detail)
    try {
      event.call()
      this.endTurn(node, life)
    } catch (error) {
      if (!(error instanceof ProcessKilled)) throw error
    }
  }

  /** Runs the first queued event of a busy node. The others wait until it has finished. */
  private runQueuedEvent(node: VirtualNode<Simulated>, life: number): void {
    const { schedule } = this.world
    if (!node.lives(life)) return

    // The node may have become busy for longer since this call was scheduled.
    if (node.busyUntil <= schedule.now) {
      const next = node.waiting.shift()
      if (next !== undefined) this.runEvent(next)
    }

    // Wake up again for the rest of the queue, unless the event has ended the process.
    if (node.waiting.length > 0 && node.lives(life)) schedule.at(node.busyUntil, () => this.runQueuedEvent(node, life))
  }

  /**
   * Ends a _turn_, which is the handling of one event. The node's process (`member`) may put off some work until then.
   * It asks for a call of its `flush` method, which sets `turnAsked`. During that call, it may ask for another.
   */
  endTurn(node: VirtualNode<Simulated>, life: number): void {
    while (node.turnAsked && node.lives(life)) {
      // `goOn` counts the steps at this instant, and throws after too many. That stops a process that asks forever.
      this.world.schedule.goOn()
      node.turnAsked = false
      node.member?.flush()
    }
    this.world.onEvent?.(node)
  }
}
