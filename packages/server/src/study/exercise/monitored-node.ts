import { notPromise, type Command, type NodeId } from 'synod/internal/core'
import type { Json } from 'synod/internal/simulator'
import * as v from 'valibot'
import { CheckedEnvironment } from './checked-environment.ts'
import type { Attempt, Environment, Participant, Step, Typed } from './exercise.ts'
import { parseOrThrow } from './misuse.ts'

/** What a node reports to the monitor, which checks the protocol's rules. */
export interface NodeObserver<State, Message> {
  /** Runs the student's code, and reports an exception. */
  guard<Result>(call: Call, run: () => Result): Result
  /** The node has called `env.decide`. The command of a no-op is undefined. */
  decides(id: NodeId, index: number, term: number, command: Command | undefined): void
  starts(id: NodeId): void
  /** A handler has returned. `state` is the node's own state, and `durable` is what a crash would leave. */
  stepped(step: Step<State, Message>, state: State, durable: State): void
}

/** A call of the student's code. */
export interface Call {
  readonly id: NodeId
  readonly handler: Step<never, never>['handler'] | 'constructor' | 'restore'
  readonly argument?: unknown
  readonly from?: NodeId
}

/**
 * Wraps a student's node, from its start until it crashes. The script or the simulator calls this class, which calls
 * the student's. It reports each call of a handler to the observer as a step, with the handler's effects.
 *
 * Many rules ask what a node would still know after a crash. To answer that at any moment, we create two instances of
 * the student's class. `live` is the real node. `recovered` never handles an event, and only has each persisted record
 * passed to its `restore` method, as would happen after a restart.
 */
export class MonitoredNode<State, Message extends Typed> implements Participant {
  /** The student's class, and the exercise that it solves. */
  private readonly attempt: Attempt<State, Message>
  private readonly observer: NodeObserver<State, Message>
  private readonly id: NodeId
  private readonly nodes: readonly NodeId[]
  /** Validates each use of `env`, and tells this class about it. */
  private readonly environment: CheckedEnvironment<Message>
  private readonly live: Participant
  private readonly recovered: Participant
  /** The messages that the node has received since it started. */
  private readonly inbox: Step<State, Message>['inbox'][number][] = []
  /** The messages that the node has sent in the current step. */
  private readonly sent: Step<State, Message>['sent'][number][] = []
  /** The decisions since the node started. */
  private readonly decided: Step<State, Message>['decided'][number][] = []
  /** A copy of the state of `live`. It also serves as the state before the next step. */
  private stateAfterLastStep: State | undefined
  /** A cached copy of the state of `recovered`. The next record clears it. */
  private durable: State | undefined

  constructor(
    attempt: Attempt<State, Message>,
    observer: NodeObserver<State, Message>,
    env: Environment,
    nodes: readonly NodeId[],
  ) {
    this.attempt = attempt
    this.observer = observer
    this.id = env.self
    this.nodes = nodes

    this.environment = new CheckedEnvironment(env, nodes, attempt.exercise.messageShape, {
      sends: (to, message) => {
        // The rules check a message against what was on disk when it was sent.
        this.durable ??= this.copyState(this.recovered, 'relied on records that restore')
        this.sent.push({ to, message, durable: this.durable })
      },
      persists: (record) => this.restoreInto(this.recovered, record),
      decides: (index, term, command, value) => {
        this.decided.push({ index, value })
        observer.decides(this.id, index, term, command)
      },
    })

    const monitoredEnv = this.environment.env
    const create = (): Participant =>
      observer.guard({ id: env.self, handler: 'constructor' }, () => new attempt.Solution(monitoredEnv, [...nodes]))
    this.live = create()
    this.recovered = create()
  }

  get state(): unknown {
    return this.live.state
  }

  restore(record: unknown): void {
    for (const instance of [this.live, this.recovered]) this.restoreInto(instance, record)
  }

  start(): void {
    this.observer.starts(this.id)
    this.step({ handler: 'start' }, () => this.live.start())
  }

  receive(message: unknown, from: NodeId): void {
    // Parsing makes a copy, so the record stays intact even if the student's code modifies the message.
    const received = v.parse(this.attempt.exercise.messageShape, message)
    this.inbox.push({ from, message: received })
    this.step({ handler: 'receive', argument: received, received, from }, () => this.live.receive(message, from))
  }

  timeout(timer: string): void {
    this.step({ handler: 'timeout', argument: timer }, () => this.live.timeout(timer))
  }

  propose(value: Json): unknown {
    return this.step({ handler: 'propose', argument: value }, () => this.live.propose(value))
  }

  /** Runs a handler, reports it as a step, and returns its result. */
  private step(
    event: Pick<Step<State, Message>, 'handler' | 'argument' | 'from' | 'received'>,
    run: () => unknown,
  ): unknown {
    const { id, nodes, inbox, observer } = this
    const decidedBefore = this.decided.length

    const outcome = observer.guard({ id, ...event }, () => {
      const before = this.stateAfterLastStep ?? this.copyState(this.live, 'began with')

      // Handlers must be synchronous, and `notPromise` throws if one is not.
      const result = this.environment.allowDuring(() => notPromise(run(), 'the handler', event.handler))

      this.stateAfterLastStep = this.copyState(this.live, 'left')
      return { result, before, after: this.stateAfterLastStep }
    })

    const sent = this.sent.splice(0)
    const decided = this.decided.slice(decidedBefore)
    const step = { id, nodes, inbox, sent, decided, decidedBefore, ...event, ...outcome }
    observer.stepped(step, this.live.state as State, this.recovered.state as State)

    return outcome.result
  }

  private restoreInto(instance: Participant, record: unknown): void {
    this.environment.forbidDuring(() => {
      this.observer.guard({ id: this.id, handler: 'restore', argument: record }, () => {
        // The round trip through JSON gives the instance its own copy, as reading from a disk would.
        notPromise(instance.restore(JSON.parse(JSON.stringify(record))), 'the handler', 'restore')
      })
    })
    this.durable = undefined
  }

  /**
   * Returns a validated copy of an instance's state. `verb` goes into the error message: with "left", that reads
   * "receive left a state that does not fit the skeleton's type".
   */
  private copyState({ state }: Participant, verb: string): State {
    return parseOrThrow(this.attempt.exercise.stateShape, state, `${verb} a state`)
  }
}
