import type { NodeId } from 'synod/internal/core'
import type { Plan, Violation } from 'synod/internal/simulator'
import * as v from 'valibot'
import { list, number, object, oneOf, parse, type Shape } from '../simulate/files/json-shape.ts'

/**
 * The recording of a run of a user's own protocol, called a tape in the code. It is the `recording` field of the replay
 * file, so that the playground can show the run without loading the protocol's module: opening a file never runs code.
 *
 * A run comes either from the simulator, where times are in milliseconds, or from the model checker or an exercise's
 * script, where a time is the number of a step.
 */
export interface Tape {
  /** The hash of the simulator's trace. It is empty in a run whose time is counted in steps. */
  readonly trace: string
  readonly violation?: Violation | undefined
  /** The time at which the run ended. */
  readonly end: number
  /** Only in a run whose time is counted in steps: the text of each step, from step 1. */
  readonly steps?: readonly string[] | undefined
  /** Each change of a member's state, with its time. `node` is the new state, and is missing if the member is down. */
  readonly changes: readonly { readonly at: number; readonly id: NodeId; readonly node?: TapedNode | undefined }[]
  readonly messages: readonly TapedMessage[]
}

export interface TapedNode {
  readonly state: unknown
  /** The decided values. */
  readonly decided: readonly unknown[]
}

export interface TapedMessage {
  readonly from: NodeId
  readonly to: NodeId
  /** The time at which it was sent. */
  readonly sent: number
  /** Missing if the message is lost. */
  readonly arrives?: number | undefined
  readonly content: unknown
}

/**
 * Adds a recording to the JSON text of a replay file, which `writeArtefact` or `writeExploration` has returned. Null
 * stands for a run that was too long to record.
 */
export function withTape(text: string, tape: Tape | null): string {
  const withoutClosingBrace = text.trimEnd().slice(0, -1)
  return `${withoutClosingBrace},\n"recording":${JSON.stringify(tape)}}\n`
}

/**
 * Validates a recording from the simulator. The plan, which describes the run, must already be valid, because it says
 * which members exist. Throws `UsageError` with the path of the invalid value, beginning with `where`.
 */
export function checkTape(where: string, tape: unknown, { nodes, errands: adminOperations }: Plan): void {
  // An admin operation may add members to the initial `nodes`.
  const joining = adminOperations.flatMap(({ newcomers }) => newcomers.map(({ id }) => id))
  parseTape(where, tape, [...nodes, ...joining])
}

/**
 * Returns the recording in a replay file whose time is counted in steps, or undefined if the file has none. `text` must
 * be valid apart from the recording. Throws `UsageError` if the recording is invalid.
 */
export function stepTapeIn(file: string, text: string): Tape | undefined {
  const { recording } = JSON.parse(text) as { readonly recording?: unknown }
  if (recording === undefined) return undefined

  // Such a file has no plan that lists the members. So first read just the members' names from the changes, and then
  // validate the whole recording against them.
  const where = `${file}: recording`
  const changesShape = v.pipe(
    list(v.object({ id: v.string('a string') }, 'an object')),
    v.check((all) => all.length > 0, 'at least one member'),
  )
  const { changes } = parse(where, v.object({ changes: changesShape }, 'an object'), recording)
  const members = new Set(changes.map(({ id }) => id))

  return parseTape(where, recording, [...members])
}

/** In these validators, a string argument such as 'a time' names the expected value in the error message. */
function parseTape(where: string, tape: unknown, members: readonly NodeId[]): Tape {
  const member = oneOf(members)
  const time = number(0, Number.MAX_SAFE_INTEGER, 'a time')
  const text = v.string('a string')
  const node = object({ state: v.unknown(), decided: list(v.unknown()) })

  const shape: Shape<Tape> = object({
    trace: text,
    // `event` is a count of events, which has the same range as a time.
    violation: v.optional(v.object({ at: time, event: time, invariant: text, message: text }, 'an object')),
    end: time,
    steps: v.optional(list(text)),
    changes: list(object({ at: time, id: member, node: v.optional(node) })),
    messages: list(object({ from: member, to: member, sent: time, arrives: v.optional(time), content: v.unknown() })),
  })
  return parse(where, shape, tape)
}
