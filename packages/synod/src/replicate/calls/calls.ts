import { isInstance, Rejected } from '../../core/index.ts'
import type { CallTypes, Handler, Handlers, MachineApi, ReadContext } from '../../machine/index.ts'
import { declaredHandler, encodeValue, isEncodable, nouns } from '../../machine/index.ts'
import { unlessAborted } from '../base/abort.ts'
import { withCallErrorPage } from '../base/manual.ts'
import type { ExecutionChoice } from '../execution/choice.ts'
import { checkCall, commandRules, queryRules, type CommandOptions, type ReadOptions } from './call-options.ts'
import type { ProposalOptions } from './proposer.ts'
import { callQueryOrReject } from './run-query.ts'
import { validated } from '../base/validation.ts'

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

/** Who makes a call. Only the member itself may call the commands and queries that are declared as internal. */
type Caller = 'member' | 'client'
type Kind = 'commands' | 'queries'
type NamedCommand = readonly [name: string, input?: unknown]

/** Resolves once the cluster has a version that `allows` accepts. Throws `Rejected` after the timeout. */
type UntilVersion = (allows: (version: number) => boolean) => Promise<void>

/** Lets the caller delay a validated command. If it returns a promise, the command is proposed once that resolves. */
export type Admit = () => Promise<void> | undefined
/**
 * Lets the caller wrap the execution of a query. It is called at the moment when the state may be read, and calls `run`
 * to execute the query. Whatever it returns becomes the result of the call.
 */
export type QueryStep = (run: () => unknown) => unknown

/** The replica on which the calls run. */
export interface CallTarget {
  /** The version of the machine that the replica's state has. */
  version(): number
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
  private readonly execution: Pick<ExecutionChoice, 'isLeaderRequested'>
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
    const names = this.handlers?.[kind].keys() ?? []
    for (const name of names)
      methods[name] = async (input: unknown, options?: CommandOptions & ReadOptions) => {
        checkCall(name, options, kind === 'commands' ? commandRules : queryRules)

        try {
          if (kind === 'commands') return await this.command(name, input, options, 'member')
          return await this.query(name, input, options, 'member')
        } catch (error) {
          throw withCallErrorPage(error)
        }
      }
    return methods
  }

  /**
   * Validates and proposes a command. Commands are proposed in the order of their calls, unless one must wait for an
   * asynchronous schema, or for the cluster to reach a version that allows it.
   */
  async command(
    name: string,
    input: unknown,
    options: CommandOptions | undefined,
    caller: Caller,
    admit?: Admit,
  ): Promise<unknown> {
    // Two features need the input as the caller has passed it, before the schema has validated it:
    //
    // - A repeated idempotency key must come with the same command. The validated input would not do for that check,
    //   because a schema may fill in other defaults the second time.
    // - If the command runs on the leader, the leader validates the input with its own schema.
    const needsUnvalidated = options?.key !== undefined || this.execution.isLeaderRequested
    const proposalOptions = needsUnvalidated ? this.withUnvalidated(options, name, input) : options

    // `prepare` returns a promise only if it must. An `await` in the usual case would let later commands overtake this
    // one.
    const prepared = this.prepare(name, input, caller)
    const command = isInstance(prepared, Promise) ? await unlessAborted(prepared, options?.signal) : prepared

    const admission = admit?.()
    if (admission !== undefined) await admission
    return this.target.propose(command, proposalOptions)
  }

  /** Adds the command, encoded with its unvalidated input, to the options. Adds nothing if it cannot be encoded. */
  private withUnvalidated(
    options: CommandOptions = {},
    name: string,
    input: unknown,
  ): CommandOptions & ProposalOptions {
    // Without a schema, that is the very text that the proposer makes, and encoding it twice would be a waste.
    const hasSchema = this.handlers?.commands.get(name)?.schema !== undefined
    if (!hasSchema) return { ...options, isUnvalidated: true }

    const command = input === undefined ? [name] : [name, input]
    return isEncodable(command) ? { ...options, unvalidated: encodeValue(command, 'command') } : options
  }

  /** Validates the input, and returns the command to propose, once the cluster can run it. Throws `Rejected`. */
  prepare(name: string, input: unknown, caller: Caller): NamedCommand | Promise<NamedCommand> {
    const { schema } = declaredHandler(this.handlers, 'commands', name, caller)
    const validation = validated(name, schema, input)
    return isInstance(validation, Promise)
      ? validation.then(async ({ value }) => this.whenVersionAllows(name, value))
      : this.whenVersionAllows(name, validation.value)
  }

  /**
   * During an upgrade, the cluster may still run a version of the machine that cannot handle a new command or input.
   * Returns the command at once if the current version allows it, and otherwise a promise that waits for one that does.
   */
  private whenVersionAllows(name: string, input: unknown): NamedCommand | Promise<NamedCommand> {
    const command: NamedCommand = input === undefined ? [name] : [name, input]
    const allows = (version: number): boolean => {
      try {
        return this.handlers?.allows(version, name, input) === true
      } catch (error) {
        throw new Rejected(`rollout.commands.${name} threw an error: ${String(error)}`, { code: 'malformed' }, error)
      }
    }

    return allows(this.target.version()) ? command : this.untilVersion(allows).then(() => command)
  }

  /** Validates and runs a query. Throws `Rejected`, also if the query throws. */
  async query(
    name: string,
    input: unknown,
    options: ReadOptions | undefined,
    caller: Caller,
    step: QueryStep = (run) => run(),
  ): Promise<unknown> {
    const { schema } = declaredHandler(this.handlers, 'queries', name, caller)
    const validation = validated(name, schema, input)
    const { value } = isInstance(validation, Promise) ? await unlessAborted(validation, options?.signal) : validation

    return this.target.read((state, context) => {
      const run = (): unknown => callQueryOrReject(name, this.handlerInForce('queries', name), state, value, context)
      return step(run)
    }, options)
  }

  /**
   * Returns the handler from the version of the machine that the state has, which may be older than this code's newest.
   */
  private handlerInForce(kind: Kind, name: string): Handler {
    const version = this.target.version()
    const handler = this.handlers?.at(version)?.[kind].get(name)
    if (handler !== undefined) return handler

    throw new Rejected(
      `the cluster still runs version ${version} of the machine, which has no ${nouns[kind]} named ${name}: upgrade all members first`,
      { code: 'undeclared' },
    )
  }
}
