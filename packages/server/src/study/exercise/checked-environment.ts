import { isInstance, overlay, Writer, type Command, type NodeId } from 'synod/internal/core'
import { jsonCodec, jsonOf, valueText, type Json } from 'synod/internal/simulator'
import type * as v from 'valibot'
import type { Environment } from './exercise.ts'
import { Misuse, parseOrThrow } from './misuse.ts'

// Through `env`, a student's node sends messages, persists records, sets timers and decides. `synod exercise` validates
// each of these calls before it takes effect.

/** The callbacks of a `CheckedEnvironment`. Each is called for a valid use of `env`, just before that takes effect. */
interface EnvironmentListener<Message> {
  sends(to: NodeId, message: Message): void
  persists(record: unknown): void
  /** `value` is the command as JSON. Both are undefined for a no-op. */
  decides(index: number, term: number, command: Command | undefined, value: Json | undefined): void
}

/** The most calls of `env` that one handler may make. It stops an endless loop before that fills the memory. */
const envCallsMax = 10_000
const codec = jsonCodec()
/** The initial size of a buffer that is encoded into only to validate a value, and is then discarded. */
const scratchBytes = 64

/** Wraps a node's `env`, so that a wrong call becomes a `Misuse` that the student can understand. */
export class CheckedEnvironment<Message> {
  /** The `env` for the student's code. */
  readonly env: Environment
  /** How often the running handler has called `env`. Undefined while `env` must not be used. */
  private calls: number | undefined

  constructor(
    env: Environment,
    nodes: readonly NodeId[],
    messageShape: v.GenericSchema<unknown, Message>,
    listener: EnvironmentListener<Message>,
  ) {
    const methods: Partial<Environment> = {
      send: (to, content) => {
        this.countCall()
        if (!nodes.includes(to)) throw new Misuse(`sent a message to ${valueText(to)}, which is not a node`)

        const message = parseOrThrow(messageShape, content, 'sent a message')
        // Encoding throws if the message is not plain JSON.
        codec.message(content, new Writer(scratchBytes))

        listener.sends(to, message)
        env.send(to, content)
      },
      sendAhead: () => {
        throw new Misuse('called env.sendAhead, which does not wait for the disk: use env.send')
      },
      persist: (record) => {
        this.countCall()
        // Encoding throws if the record is not plain JSON.
        codec.record(record, new Writer(scratchBytes))

        listener.persists(record)
        env.persist(record)
      },
      setTimer: (timer, min, max) => {
        this.countCall()

        const isValidRange = min >= 0 && max >= min && max < Infinity
        if (!isValidRange)
          throw new Misuse(`set a timer from ${min} to ${max} ms: env.setTimer takes a name, a minimum and a maximum`)
        env.setTimer(timer, min, max)
      },
      decide: (index, term, command) => {
        this.countCall()
        listener.decides(index, term, command, decidedValue(command))
        env.decide(index, term, command)
      },
    }
    this.env = overlay(env, methods) as Environment
  }

  /** Runs a handler, and returns its result. `env` may be used only during this call. */
  allowDuring<Result>(handler: () => Result): Result {
    this.calls = 0
    const result = handler()
    this.calls = undefined
    return result
  }

  /** Runs code that must not use `env`, even if it is called from within a handler. */
  forbidDuring(run: () => void): void {
    const { calls } = this
    this.calls = undefined
    run()
    this.calls = calls
  }

  /** Throws if a call of `env` is not allowed now, or is one too many. */
  private countCall(): void {
    if (this.calls === undefined) throw new Misuse('used env, which is available only from start on')

    this.calls++
    if (this.calls > envCallsMax) throw new Misuse(`called env ${envCallsMax} times: look for an endless loop`)
  }
}

/** Validates the command of `env.decide`, and returns its JSON value. A no-op has neither. */
function decidedValue(command: Command | undefined): Json | undefined {
  if (command === undefined) return undefined

  // The student's code is not type-checked, so `command` may be anything, even null.
  const isCommand = isInstance((command as Command | null)?.bytes, Uint8Array)
  if (!isCommand)
    throw new Misuse(`passed ${valueText(command)} to env.decide: pass jsonCommand(value), or undefined for a no-op`)

  const value = jsonOf(command)
  if (value === null) throw new Misuse('decided jsonCommand(null): for a no-op, pass undefined to env.decide')
  return value
}
