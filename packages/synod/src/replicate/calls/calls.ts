import { isInstance, Rejected } from '../../core/index.ts'
import type { CallTypes, Handler, Handlers, MachineApi, ReadContext } from '../../machine/index.ts'
import { declaredHandler, encodeValue, isEncodable, isThenable, nouns } from '../../machine/index.ts'
import { rejectionOf, thrownOf } from '../../machine/index.ts'
import { unlessAborted } from '../abort.ts'
import type { ExecutionChoice } from '../execution/choice.ts'
import { checkCall, commandRules, queryRules, type CommandOptions, type ReadOptions } from './call-options.ts'
import { refusePromise } from './selections.ts'
import type { ProposalOptions } from './proposer.ts'
import { validated } from './validation.ts'

/** One method for each declaration. Its input is optional if the declared input may be undefined. */
type Methods<Declared, Options> = {
  readonly [Name in keyof Declared]: Declared[Name] extends CallTypes
    ? undefined extends Declared[Name]['input']
      ? (input?: Declared[Name]['input'], options?: Options) => Promise<Declared[Name]['result']>
      : (input: Declared[Name]['input'], options?: Options) => Promise<Declared[Name]['result']>
    : never
}

/** One method for each declared command. */
export type Commands<Api extends MachineApi> = Methods<Api['commands'], CommandOptions>
/** One method for each declared query. */
export type Queries<Api extends MachineApi> = Methods<Api['queries'], ReadOptions>

/** A client cannot call the commands and queries that are declared as internal. */
type Caller = 'member' | 'client'
type Kind = 'commands' | 'queries'
type NamedCommand = readonly [name: string, input?: unknown]

/** Resolves once the cluster has a version that `allows` accepts. Throws `Rejected` after the timeout. */
type UntilVersion = (allows: (version: number) => boolean) => Promise<void>

/** Called when a command is ready to be proposed. It is held back until the returned promise, if any, resolves. */
export type Admit = () => Promise<void> | undefined
/** Wraps a query. It is called when the query may read the state, and may call `run`. Its result is the caller's. */
export type QueryStep = (run: () => unknown) => unknown

interface CallTarget {
  readonly version: number
  propose(command: unknown, options?: CommandOptions): Promise<unknown>
  read(select: (state: unknown, context: ReadContext) => unknown, options?: ReadOptions): Promise<unknown>
}

/**
 * Calls declared commands and queries by name, for this member and for its clients. It finds the handler and validates
 * the input. Then it passes a command to the target's `propose`, and a query to its `read`.
 */
export class Calls {
  private readonly handlers: Handlers | undefined
  private readonly target: CallTarget
  private readonly execution: Pick<ExecutionChoice, 'isOnLeader'>
  private readonly untilVersion: UntilVersion

  constructor(
    handlers: Handlers | undefined,
    target: CallTarget,
    execution: Calls['execution'],
    untilVersion: UntilVersion,
  ) {
    this.execution = execution
    this.untilVersion = untilVersion
    this.handlers = handlers
    this.target = target
  }

  /** Returns a member's `commands` or `queries`. The object has no prototype, so it has only the declared names. */
  methods(kind: Kind): object {
    const methods: Record<string, unknown> = Object.create(null)
    for (const name of this.handlers?.[kind].keys() ?? [])
      methods[name] = async (input: unknown, options?: CommandOptions & ReadOptions) => {
        checkCall(name, options, kind === 'commands' ? commandRules : queryRules)
        return kind === 'commands'
          ? this.command(name, input, options, 'member')
          : this.query(name, input, options, 'member')
      }
    return methods
  }

  /** Validates and proposes a command. Commands keep their order, unless one waits for a schema or a version. */
  async command(
    name: string,
    input: unknown,
    options: CommandOptions | undefined,
    caller: Caller,
    admit?: Admit,
  ): Promise<unknown> {
    const needsUnvalidated = options?.key !== undefined || this.execution.isOnLeader
    const proposalOptions = needsUnvalidated ? withUnvalidated(options, name, input) : options
    const prepared = this.prepare(name, input, caller)
    const command = isInstance(prepared, Promise) ? await unlessAborted(prepared, options?.signal) : prepared

    const turn = admit?.()
    if (turn !== undefined) await turn
    return this.target.propose(command, proposalOptions)
  }

  /** Returns the command to propose. Throws `Rejected`. */
  prepare(name: string, input: unknown, caller: Caller): NamedCommand | Promise<NamedCommand> {
    const checked = validated(name, declaredHandler(this.handlers, 'commands', name, caller).schema, input)
    return isInstance(checked, Promise)
      ? checked.then(async ({ value }) => this.onceRunnable(name, value))
      : this.onceRunnable(name, checked.value)
  }

  /** Returns the command once the cluster has a version of the machine that allows it. */
  private onceRunnable(name: string, input: unknown): NamedCommand | Promise<NamedCommand> {
    const command: NamedCommand = input === undefined ? [name] : [name, input]
    const allows = (version: number): boolean => {
      try {
        return this.handlers?.allows(version, name, input) === true
      } catch (error) {
        throw new Rejected(`rollout.commands.${name} threw an error: ${String(error)}`, { code: 'malformed' }, error)
      }
    }

    return allows(this.target.version) ? command : this.untilVersion(allows).then(() => command)
  }

  /** Validates and runs a query. Throws `Rejected`, also if the query throws. */
  async query(
    name: string,
    input: unknown,
    options: ReadOptions | undefined,
    caller: Caller,
    step: QueryStep = (run) => run(),
  ): Promise<unknown> {
    const checked = validated(name, declaredHandler(this.handlers, 'queries', name, caller).schema, input)
    const { value } = isInstance(checked, Promise) ? await unlessAborted(checked, options?.signal) : checked
    return this.target.read(
      (state, context) => step(() => runQuery(name, this.running('queries', name), state, value, context)),
      options,
    )
  }

  /** Returns the handler of the version that the state has. */
  private running(kind: Kind, name: string): Handler {
    const { version } = this.target
    const handler = this.handlers?.at(version)?.[kind].get(name)
    if (handler !== undefined) return handler

    throw new Rejected(
      `the cluster still runs version ${version} of the machine, which has no ${nouns[kind]} named ${name}: upgrade all members first`,
      { code: 'undeclared' },
    )
  }
}

/**
 * Adds the command to the options as it was before validation, encoded. An idempotency key is bound to that form, since
 * a schema may add other defaults to a repeated call. A leader that runs the command needs it too, for its own schema.
 */
function withUnvalidated(options: CommandOptions = {}, name: string, input: unknown): CommandOptions & ProposalOptions {
  const command = input === undefined ? [name] : [name, input]
  return isEncodable(command) ? { ...options, unvalidated: encodeValue(command, 'command') } : options
}

function runQuery(name: string, handler: Handler, state: unknown, input: unknown, context: ReadContext): unknown {
  try {
    return callQuery(name, handler, state, input, context)
  } catch (error) {
    throw rejectionOf(thrownOf(error), error)
  }
}

/** Throws what the query throws, or an error if it is not synchronous. */
export function callQuery(
  name: string,
  { run }: Handler,
  state: unknown,
  input: unknown,
  context: ReadContext,
): unknown {
  const result = run(state, input, context)
  if (!isThenable(result)) return result

  return refusePromise(
    result,
    `the query ${name} returned a promise: read synchronously, with \`all()\` or \`get()\` in an ORM`,
  )
}
