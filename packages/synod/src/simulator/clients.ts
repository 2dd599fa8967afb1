import type { Milliseconds, NodeId } from '../core/index.ts'
import type { ClientOperation } from './plan/plan.ts'
import type { Answer, SubjectRun } from './subject.ts'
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

interface InFlight {
  readonly operation: ClientOperation
  readonly client: string
  readonly node: NodeId
  readonly life: number
}

/** Clients that each submit one operation at a time. A client gives up on a timeout, or when its node crashes. */
export class Clients<Simulated extends SimulatedNode, Node> {
  private readonly world: World<Simulated>
  private readonly play: SubjectRun<Simulated, Node>
  private readonly timeout: Milliseconds
  private readonly observer: Partial<ClientObserver>
  private readonly busy = new Map<string, InFlight>()
  private readonly queues = new Map<string, ClientOperation[]>()
  readonly outcomes: OutcomeCounts = { ok: 0, rejected: 0, unknown: 0, unsent: 0 }

  constructor(
    world: World<Simulated>,
    play: SubjectRun<Simulated, Node>,
    timeout: Milliseconds,
    observer: Partial<ClientObserver> = {},
  ) {
    this.world = world
    this.play = play
    this.timeout = timeout
    this.observer = observer
  }

  /** Submits each operation at its time, or when its client is free. */
  expect(operations: readonly ClientOperation[]): void {
    this.expectFrom(
      operations.toSorted((a, b) => a.at - b.at),
      0,
    )
  }

  /** Schedules only the next operation, which keeps the event queue small. */
  private expectFrom(operations: readonly ClientOperation[], next: number): void {
    const operation = operations[next]
    if (operation === undefined) return
    this.world.schedule.at(operation.at, () => {
      this.expectFrom(operations, next + 1)
      this.ask(operation)
    })
  }

  /** Submits an operation now, or never if its client is busy. */
  offer(operation: ClientOperation): void {
    if (!this.busy.has(operation.client)) this.send(operation)
  }

  private ask(operation: ClientOperation): void {
    if (!this.busy.has(operation.client)) return this.send(operation)
    const queue = this.queues.get(operation.client)
    if (queue === undefined) this.queues.set(operation.client, [operation])
    else queue.push(operation)
  }

  private send(planned: ClientOperation): void {
    const { client, node: id, operation } = planned
    const { world } = this
    this.observer.asked?.(planned)
    const node = world.node(id)
    if (node.member === undefined || node.halted !== undefined) {
      this.outcomes.unsent++
      this.observer.ended?.(planned, 'unsent')
      return this.askNext(client)
    }
    const { life } = node
    const inFlight = { operation: planned, client, node: id, life }
    this.busy.set(client, inFlight)
    let answered = false
    world.enter(node, life, traced.operation, 0, () => {
      // The machine may have been paused for longer than the client's timeout.
      if (this.busy.get(client) !== inFlight) return
      this.play.submit(id, client, operation, (how, response = '') => {
        if (this.busy.get(client) !== inFlight || answered) return
        answered = true
        world.trace.event(traced.answer, world.now, node.number, hashOf(`${how} ${response}`))
        this.finish(client, how, response)
      })
    })
    world.schedule.after(this.timeout, () => {
      if (this.busy.get(client) === inFlight) this.abandon(client)
    })
  }

  /** If the node has crashed, closes its clients' connections. */
  checkNode(node: VirtualNode<Simulated>): void {
    if (node.member !== undefined && node.halted === undefined) return
    for (const [client, inFlight] of this.busy) {
      if (inFlight.node === node.id) this.world.schedule.after(1, () => this.lost(client, inFlight))
    }
  }

  private lost(client: string, inFlight: InFlight): void {
    if (this.busy.get(client) === inFlight) this.abandon(client)
  }

  private abandon(client: string): void {
    this.play.abandoned(client)
    this.finish(client, 'unknown')
  }

  private finish(client: string, how: Answer, response?: string): void {
    this.outcomes[how]++
    const inFlight = this.busy.get(client)
    if (inFlight !== undefined) this.observer.ended?.(inFlight.operation, how, response)
    this.busy.delete(client)
    this.askNext(client)
  }

  private askNext(client: string): void {
    const next = this.queues.get(client)?.shift()
    // Scheduled as a separate event, because a client is a separate process.
    if (next !== undefined) this.world.schedule.after(0, () => this.ask(next))
  }
}

/** FNV-1a over the text's UTF-16 units. */
function hashOf(text: string): number {
  let sum = 0x811c9dc5
  for (let i = 0; i < text.length; i++) sum = Math.imul(sum ^ text.charCodeAt(i), 0x01000193)
  return sum >>> 0
}
