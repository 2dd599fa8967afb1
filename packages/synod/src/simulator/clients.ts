import type { Milliseconds, NodeId } from '../core/index.ts'
import type { ClientOperation } from './plan/plan.ts'
import type { Answer, SubjectRun } from './subject-run.ts'
import { traced } from './trace.ts'
import type { VirtualNode } from './virtual/virtual-node.ts'
import type { World } from './world.ts'
import type { SimulatedNode } from './simulated-node.ts'

/** The number of operations with each outcome. `unsent` counts those whose node was down. */
export type OutcomeCounts = Record<Answer | 'unsent', number>

/** Observes client operations and their outcomes. */
export interface ClientObserver {
  /** The operation is sent to its node now. */
  asked(operation: ClientOperation): void
  /** Reports the outcome as the client sees it. `unsent` means that the node was down. */
  ended(operation: ClientOperation, how: keyof OutcomeCounts, response?: string): void
}

/** An operation that awaits its response. */
interface InFlight {
  readonly planned: ClientOperation
  readonly client: string
  readonly node: NodeId
  /** Which start of the node received the operation. */
  readonly life: number
}

/**
 * The simulated clients of a run. They submit the plan's operations to the system under test (`subjectRun`), and count
 * the outcomes. Each client has one operation in flight at a time, and gives up on a timeout, or when its node crashes.
 */
export class Clients<Simulated extends SimulatedNode, Node> {
  private readonly world: World<Simulated>
  private readonly subjectRun: SubjectRun<Simulated, Node>
  private readonly timeout: Milliseconds
  private readonly observer: Partial<ClientObserver>
  private readonly inFlightByClient = new Map<string, InFlight>()
  /** The operations that are due, but wait for their client to be free. */
  private readonly queues = new Map<string, ClientOperation[]>()
  readonly outcomes: OutcomeCounts = { ok: 0, rejected: 0, unknown: 0, unsent: 0 }

  constructor(
    world: World<Simulated>,
    subjectRun: SubjectRun<Simulated, Node>,
    timeout: Milliseconds,
    observer: Partial<ClientObserver> = {},
  ) {
    this.world = world
    this.subjectRun = subjectRun
    this.timeout = timeout
    this.observer = observer
  }

  /** Submits each operation at its time, or when its client is free. */
  schedule(operations: readonly ClientOperation[]): void {
    const byTime = operations.toSorted((a, b) => a.at - b.at)
    this.scheduleFrom(byTime, 0)
  }

  /**
   * Schedules only the operation at index `next`, which then schedules its successor. This keeps the event queue small.
   */
  private scheduleFrom(operations: readonly ClientOperation[], next: number): void {
    const operation = operations[next]
    if (operation === undefined) return

    this.world.schedule.at(operation.at, () => {
      this.scheduleFrom(operations, next + 1)
      this.sendOrQueue(operation)
    })
  }

  /** Submits an operation that is not in the plan. If its client is busy, the operation is dropped. */
  offer(operation: ClientOperation): void {
    if (!this.inFlightByClient.has(operation.client)) this.sendNow(operation)
  }

  private sendOrQueue(operation: ClientOperation): void {
    if (!this.inFlightByClient.has(operation.client)) {
      this.sendNow(operation)
      return
    }

    const queue = this.queues.get(operation.client)
    if (queue === undefined) this.queues.set(operation.client, [operation])
    else queue.push(operation)
  }

  private sendNow(planned: ClientOperation): void {
    const { client, node: id, operation } = planned
    const { world } = this
    this.observer.asked?.(planned)

    // `member` is the node's process. It is undefined after a crash, and `halted` is set if it has stopped by itself.
    const node = world.node(id)
    if (node.member === undefined || node.halted !== undefined) {
      this.outcomes.unsent++
      this.observer.ended?.(planned, 'unsent')
      this.sendNext(client)
      return
    }

    const { life } = node
    const inFlight = { planned, client, node: id, life }
    this.inFlightByClient.set(client, inFlight)

    let answered = false
    const onResponse = (outcome: Answer, response = ''): void => {
      // A response is ignored if the client has given up, or already has one.
      if (this.inFlightByClient.get(client) !== inFlight || answered) return
      answered = true
      // The trace is a hash of everything that happens, by which two runs are compared. It covers the responses too.
      world.trace.event(traced.answer, world.now, node.number, fnvHash(`${outcome} ${response}`))
      this.finish(client, outcome, response)
    }

    // The node handles the operation as one of its events, and so not while it is paused or busy.
    const noTraceDetail = 0
    world.enter(node, life, traced.operation, noTraceDetail, () => {
      // The machine may have been paused for longer than the client's timeout.
      if (this.inFlightByClient.get(client) !== inFlight) return
      this.subjectRun.submit(id, client, operation, onResponse)
    })
    world.schedule.after(this.timeout, () => this.abandon(client, inFlight))
  }

  /**
   * Call this after each event of a node. If it is down, its clients give up 1 ms later, as their connections close.
   */
  abandonIfDown(node: VirtualNode<Simulated>): void {
    if (node.member !== undefined && node.halted === undefined) return

    for (const [client, inFlight] of this.inFlightByClient) {
      if (inFlight.node === node.id) this.world.schedule.after(1, () => this.abandon(client, inFlight))
    }
  }

  /** Gives up on an operation, unless it has ended already. */
  private abandon(client: string, inFlight: InFlight): void {
    if (this.inFlightByClient.get(client) !== inFlight) return

    this.subjectRun.abandoned(client)
    this.finish(client, 'unknown')
  }

  /** Ends the client's operation in flight, which frees the client for its next one. */
  private finish(client: string, outcome: Answer, response?: string): void {
    this.outcomes[outcome]++
    const inFlight = this.inFlightByClient.get(client)
    if (inFlight !== undefined) this.observer.ended?.(inFlight.planned, outcome, response)
    this.inFlightByClient.delete(client)

    this.sendNext(client)
  }

  private sendNext(client: string): void {
    const next = this.queues.get(client)?.shift()
    // Scheduled as a separate event, because a client is a separate process.
    if (next !== undefined) this.world.schedule.after(0, () => this.sendOrQueue(next))
  }
}

/** FNV-1a over the text's UTF-16 units. */
function fnvHash(text: string): number {
  let sum = 0x811c9dc5
  for (let i = 0; i < text.length; i++) sum = Math.imul(sum ^ text.charCodeAt(i), 0x01000193)
  return sum >>> 0
}
