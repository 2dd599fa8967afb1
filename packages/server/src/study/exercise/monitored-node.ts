import { isInstance, notPromise, overlay, Writer, type Command, type NodeId } from 'synod/internal/core'
import { jsonCodec, jsonOf, valueText, type Json } from 'synod/internal/simulator'
import * as v from 'valibot'
import type { Attempt, Environment, Participant, Step, Typed } from './exercise.ts'

/**
 * The student's code has used `env` wrongly, or has broken another rule of the skeleton. The report puts the handler's
 * name before the message, so the message reads like "sent a message to x, which is not a node".
 */
export class Misuse extends Error {
  override readonly name = 'Misuse'
}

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

/** The most calls of `env` that one handler may make. It stops an endless loop before that fills the memory. */
const envCallsMax = 10_000
const codec = jsonCodec()
/** The initial size of a buffer that is encoded into only to validate a value, and is then discarded. */
const scratchBytes = 64

/**
 * Wraps a student's node, from its start until it crashes. The script or the simulator calls this class, which calls
 * the student's. In between, it validates each use of `env`, and reports each call of a handler to the observer as a
 * step.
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
  /** How often the running handler has called `env`. Undefined outside a handler, where `env` must not be used. */
  private envCalls: number | undefined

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

    const monitoredEnv = this.monitorEnvironment(env)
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

      this.envCalls = 0
      // Handlers must be synchronous, and `notPromise` throws if one is not.
      const result = notPromise(run(), 'the handler', event.handler)
      this.envCalls = undefined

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
    // `restore` must not use `env`. We may be inside a handler that is persisting a record, so forbid `env` for the
    // duration of this call, and allow it again afterwards.
    const { id, envCalls } = this
    this.envCalls = undefined

    this.observer.guard({ id, handler: 'restore', argument: record }, () => {
      // The round trip through JSON gives the instance its own copy, as reading from a disk would.
      notPromise(instance.restore(JSON.parse(JSON.stringify(record))), 'the handler', 'restore')
    })

    this.envCalls = envCalls
    this.durable = undefined
  }

  /**
   * Returns a validated copy of an instance's state. `verb` goes into the error message: with "left", that reads
   * "receive left a state that does not fit the skeleton's type".
   */
  private copyState({ state }: Participant, verb: string): State {
    return parseOrThrow(this.attempt.exercise.stateShape, state, `${verb} a state`)
  }

  /** Wraps `env`, so that a wrong argument becomes a `Misuse` that the student can understand. */
  private monitorEnvironment(env: Environment): Environment {
    const methods: Partial<Environment> = {
      send: (to, content) => {
        this.countEnvCall()
        if (!this.nodes.includes(to)) throw new Misuse(`sent a message to ${valueText(to)}, which is not a node`)

        const message = parseOrThrow(this.attempt.exercise.messageShape, content, 'sent a message')
        // Encoding throws if the message is not plain JSON.
        codec.message(content, new Writer(scratchBytes))

        // The rules check a message against what was on disk when it was sent.
        this.durable ??= this.copyState(this.recovered, 'relied on records that restore')
        this.sent.push({ to, message, durable: this.durable })
        env.send(to, content)
      },
      sendAhead: () => {
        throw new Misuse('called env.sendAhead, which does not wait for the disk: use env.send')
      },
      persist: (record) => {
        this.countEnvCall()
        // Encoding throws if the record is not plain JSON.
        codec.record(record, new Writer(scratchBytes))
        this.restoreInto(this.recovered, record)
        env.persist(record)
      },
      setTimer: (timer, min, max) => {
        this.countEnvCall()

        const isValidRange = min >= 0 && max >= min && max < Infinity
        if (!isValidRange)
          throw new Misuse(`set a timer from ${min} to ${max} ms: env.setTimer takes a name, a minimum and a maximum`)
        env.setTimer(timer, min, max)
      },
      decide: (index, term, command) => {
        this.countEnvCall()
        // The student's code is not type-checked, so `command` may be anything, even null.
        const isCommand = isInstance((command as Command | null | undefined)?.bytes, Uint8Array)
        if (command !== undefined && !isCommand)
          throw new Misuse(
            `passed ${valueText(command)} to env.decide: pass jsonCommand(value), or undefined for a no-op`,
          )

        const value = command && jsonOf(command)
        if (value === null) throw new Misuse('decided jsonCommand(null): for a no-op, pass undefined to env.decide')

        this.decided.push({ index, value })
        this.observer.decides(this.id, index, term, command)
        env.decide(index, term, command)
      },
    }
    return overlay(env, methods) as Environment
  }

  /** Every checked method of `env` calls this first. It throws if the call is not allowed now, or is one too many. */
  private countEnvCall(): void {
    if (this.envCalls === undefined) throw new Misuse('used env, which is available only from start on')

    this.envCalls++
    if (this.envCalls > envCallsMax) throw new Misuse(`called env ${envCallsMax} times: look for an endless loop`)
  }
}

/** Throws `Misuse` unless the value has this shape. `what` says what the handler did with the value. */
function parseOrThrow<Value>(shape: v.GenericSchema<unknown, Value>, value: unknown, what: string): Value {
  const result = v.safeParse(shape, value, { abortEarly: true })
  if (result.success) return result.output

  const [issue] = result.issues
  const problem =
    issue.input === undefined ? 'is missing' : `is ${issue.received} (expected: ${issue.expected ?? issue.type})`
  throw new Misuse(`${what} that does not fit the skeleton’s type: ${v.getDotPath(issue) ?? 'it'} ${problem}`)
}
