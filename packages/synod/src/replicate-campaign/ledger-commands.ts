/**
 * The commands of the campaign, which append to a ledger. Every result, rejection, event and effect quotes an entry, so
 * it names the exact state that it comes from.
 *
 * @module
 */
import type { CommandContext, InputSchema } from '../machine/index.ts'

export interface Entry {
  /** Counts from 1. Place 0 stands for the empty ledger. */
  readonly place: number
  /** The request that has added it. */
  readonly id: string
  /** Tells the executions of one request apart. */
  readonly mark: string
  /** The mark of the last entry that its command saw. */
  readonly after: string
}

export const beginning: Entry = { place: 0, id: '', mark: '', after: '' }

export type CommandName = 'append' | 'plan' | 'extra' | 'look' | 'fail'

/** The message of the error that `fail` throws. */
export const purposefulFailure = 'failed on purpose'

interface Input {
  readonly id: string
}

/** One build of the program. */
export interface Edition {
  /** It has a command with this name, so that members notice that their code has changed. */
  readonly name: string
  readonly version: 1 | 2
  readonly execution: 'leader' | 'all'
  /** Whether it has the command `extra`. A leader without it refuses that call. */
  readonly hasExtra: boolean
  readonly nextMark: (id: string, context: Context) => string
  /** Its schema asks this for each input, also on the leader. */
  readonly acceptsInput: () => boolean
}

type Context = CommandContext<Entry, Entry>

/** How the commands reach the ledger in one kind of storage. */
export interface Access<State> {
  readonly last: (state: State) => Entry
  readonly insert: (state: State, entry: Entry) => void
}

/** The part of a machine's definition that does not depend on its storage. */
interface Declarations<State> {
  readonly execution: Edition['execution']
  readonly commands: Readonly<Record<string, (state: State, input: Input, context: Context) => Entry>>
  readonly inputs: Readonly<Record<string, InputSchema<unknown, Input>>>
  readonly rollout?: {
    readonly from: number
    readonly to: number
    readonly commands: Readonly<Record<string, boolean>>
  }
}

export function timerIdOf(id: string): string {
  return `timer of ${id}`
}

/**
 * The commands of a build. `append` adds an entry, `plan` also sets a timer that adds another, `fail` does the same and
 * then throws, and `look` only returns the last entry.
 */
export function declarationsOf<State>({ last, insert }: Access<State>, edition: Edition): Declarations<State> {
  function append(state: State, { id }: Input, context: Context): Entry {
    const previous = last(state)
    const entry = { place: previous.place + 1, id, mark: edition.nextMark(id, context), after: previous.mark }

    insert(state, entry)
    context.emit(entry)
    context.effect(entry)
    return entry
  }

  function plan(state: State, request: Input, context: Context): Entry {
    const id = timerIdOf(request.id)
    context.schedule(id, context.now + 300 * context.random(), ['append', { id }])
    return append(state, request, context)
  }

  function fail(state: State, request: Input, context: Context): never {
    const data = last(state)
    plan(state, request, context)
    throw Object.assign(new Error(purposefulFailure), { data })
  }

  const validate = (value: unknown) =>
    edition.acceptsInput() ? { value: value as Input } : { issues: [{ message: 'not now' }] }
  const validateLater = async (value: unknown) => validate(value)

  const look = (state: State): Entry => last(state)

  return {
    execution: edition.execution,
    commands: { append, plan, fail, look, [edition.name]: look, ...(edition.hasExtra && { extra: append }) },
    inputs: { append: { '~standard': { validate } }, plan: { '~standard': { validate: validateLater } } },
    ...(edition.version === 2 && { rollout: { from: 1, to: 2, commands: {} } }),
  }
}
