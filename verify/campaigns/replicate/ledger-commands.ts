/**
 * The commands of the campaign, which append to a ledger. Every result, rejection, event and effect quotes an entry, so
 * it names the exact state that it comes from.
 *
 * @module
 */
import { seeded } from 'synod/internal/core'
import { hashOf, type CommandContext, type InputSchema, type ExecutionSetting } from 'synod/internal/machine'
import { shuffled } from 'synod/internal/simulator'
import { noteWriteOf, noteWritesOf, type NoteWrite } from './notes.ts'
import { overflowIn, retryAtStackLimit } from './stack-limit.ts'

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

export type CommandName =
  /** Adds an entry. */
  | 'append'
  /** The same, but only some builds have it. */
  | 'extra'
  /** Also sets a timer that adds another entry. */
  | 'plan'
  /** Blocks its member for several election timeouts, and adds an entry. */
  | 'slow'
  /** Like `plan`, with a timer that is slow. */
  | 'planSlow'
  /** Writes notes while it catches stack overflows, and adds an entry. SQLite rejects it for that. */
  | 'rewrite'
  /** Only returns the last entry. */
  | 'look'
  /** Does some of the work of `plan` and `rewrite`, and throws at a random point. */
  | 'fail'
  /** Does the work of `plan`, and writes notes until the stack overflows. */
  | 'overflow'

/** The message of the error that `fail` throws. */
export const purposefulFailure = 'failed on purpose'

/** With few frames to spare, the first write overflows early on. With many, a later one does at its deepest call. */
const headroomFramesMax = 100

interface Input {
  readonly id: string
}

/** One build of the program. */
export interface Edition {
  /** It has a command with this name, so that members notice that their code has changed. */
  readonly name: string
  readonly version: 1 | 2
  /** With `default`, the machine lacks the option, which also means the leader. */
  readonly execution: ExecutionSetting
  /** Whether it has the command `extra`. A leader without it refuses that call. */
  readonly hasExtra: boolean
  /** Whether its collections have one more table, which the other builds of its version lack. */
  readonly hasExtraTable: boolean
  /** Whether `rewrite` provokes stack overflows. Otherwise it only writes. */
  readonly catchesOverflows: boolean
  readonly nextMark: (id: string, context: Context) => string
  /** Spends the time of a slow request. */
  readonly block: (id: string) => void
  /** Its schema asks this for each input, also on the leader. */
  readonly acceptsInput: () => boolean
}

type Context = CommandContext<Entry, Entry>

/** How the commands reach the ledger in one kind of storage. */
export interface Access<State> {
  readonly last: (state: State) => Entry
  readonly insert: (state: State, entry: Entry) => void
  readonly writeNote: (state: State, write: NoteWrite) => void
}

export type Command<State> = (state: State, input: Input, context: Context) => Entry

/** The part of a machine's definition that does not depend on its storage. */
interface Declarations<State> {
  readonly commands: Readonly<Record<string, Command<State>>>
  readonly inputs: Readonly<Record<string, InputSchema<unknown, Input>>>
}

export function timerIdOf(id: string): string {
  return `timer of ${id}`
}

/**
 * Members exchange a checksum of their commands' source text, which a bundler rewrites. A bound function has no such
 * text, so a seed gives the same run in the tests as in the bundled command.
 */
export function withoutSource<Args extends unknown[], Result>(
  action: (...args: Args) => Result,
): (...args: Args) => Result {
  return action.bind(undefined)
}

export function declarationsOf<State>(access: Access<State>, edition: Edition): Declarations<State> {
  const validate = (value: unknown) =>
    edition.acceptsInput() ? { value: value as Input } : { issues: [{ message: 'not now' }] }
  const validateLater = async (value: unknown) => validate(value)

  const common = commandsOf(access, edition)
  const commands = { ...common, [edition.name]: common.look, ...(edition.hasExtra && { extra: common.append }) }
  return {
    commands: Object.fromEntries(Object.entries(commands).map(([name, command]) => [name, withoutSource(command)])),
    inputs: { append: { '~standard': { validate } }, plan: { '~standard': { validate: validateLater } } },
  }
}

function commandsOf<State>(
  { last, insert, writeNote }: Access<State>,
  edition: Edition,
): Record<Exclude<CommandName, 'extra'>, Command<State>> {
  const append: Command<State> = (state, { id }, context) => {
    const previous = last(state)
    const entry = { place: previous.place + 1, id, mark: edition.nextMark(id, context), after: previous.mark }

    insert(state, entry)
    context.emit(entry)
    context.effect(entry)
    return entry
  }

  const appendWithTimer =
    (name: CommandName): Command<State> =>
    (state, input, context) => {
      const id = timerIdOf(input.id)
      context.schedule(id, context.now + 300 * context.random(), [name, { id }])
      return append(state, input, context)
    }
  const plan = appendWithTimer('append')

  return {
    append,
    plan,
    planSlow: appendWithTimer('slow'),
    look: (state) => last(state),
    slow(state, input, context) {
      edition.block(input.id)
      return append(state, input, context)
    },
    rewrite(state, input, context) {
      for (const write of noteWritesOf(input.id)) {
        if (edition.catchesOverflows) retryAtStackLimit(() => writeNote(state, write))
        else writeNote(state, write)
      }
      return append(state, input, context)
    },
    fail(state, input, context) {
      const data = last(state)
      const noteSteps = noteWritesOf(input.id).map((write) => () => writeNote(state, write))
      const steps = shuffled(seeded(hashOf(0, input.id)), [() => plan(state, input, context), ...noteSteps])

      const stepCount = Math.floor(context.random() * (steps.length + 1))
      for (const step of steps.slice(0, stepCount)) step()
      throw Object.assign(new Error(purposefulFailure), { data })
    },
    overflow(state, input, context) {
      plan(state, input, context)
      const headroom = Math.floor(context.random() * headroomFramesMax)
      return overflowIn(headroom, (level) => writeNote(state, noteWriteOf(input.id, level)))
    },
  }
}
