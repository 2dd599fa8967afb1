import { descriptionOf, drawPlan, searchShortRun, shrink, simulate, valueText } from 'synod/internal/simulator'
import type {
  Outcome,
  ParticipantNode,
  Plan,
  RunOptions,
  ShortRun,
  ShrinkOptions,
  Shrunk,
  SimulatedNode,
  Subject,
  SwarmOptions,
} from 'synod/internal/simulator'
import { ownSubjects } from 'synod/internal/lab'
import { UsageError } from '../../base/exit.ts'
import { closest } from '../../base/suggestions.ts'
import type { Tape } from '../play/tape-format.ts'
import { recordTape } from '../play/tape.ts'
import { isFile, subjectOfFile } from './protocol-file.ts'
import { instrumented, logToTimeline, type OnEntry } from './timeline-recording.ts'

/**
 * The options and callbacks for one run. `beat` is called as the run goes on, which shows that it does not hang.
 * Without `onEntry`, no timeline is recorded.
 */
export interface ProtocolRunOptions extends Pick<RunOptions, 'beat' | 'isCheckEnabled'> {
  readonly onEntry?: OnEntry | undefined
}

/**
 * A protocol as `synod simulate` uses it. The simulator itself calls a protocol a `Subject`, whose type depends on the
 * protocol's nodes. This interface hides those types, so that the command can treat all protocols alike.
 */
export interface Protocol {
  readonly name: string
  /** What the user types to select it: the name of a built-in protocol, or the file of a user's protocol. */
  readonly argument: string
  /** All settings that a scenario may fix, each with a sample value. Undefined if they are not known. */
  readonly settings: unknown
  /** The checks that only the contests at the start of a plan have. */
  readonly contestChecks: readonly string[]
  /** Generates the plan of a seed, which describes a whole run. */
  draw(seed: number, options: SwarmOptions): Plan
  /** Only for a user's described protocol: simulates one of a seed's short runs, which count from 1. */
  readonly searchShortRun?: (seed: number, number: number, options: Pick<RunOptions, 'beat'>) => ShortRun
  run(plan: Plan, options?: ProtocolRunOptions): Played
  /** Removes events from a failing plan. Returns undefined if the plan does not violate the invariant. */
  shrink(plan: Plan, invariant: string, options: ShrinkOptions): Shrunk | undefined
  /** Only for a user's protocol: records a run for the playground. Returns null if the run is too long. */
  readonly record?: (plan: Plan) => Tape | null
  /** Describes a client's operation for people. */
  readonly describe: (operation: unknown) => string
  /** Describes an administrator's operation for people. */
  readonly describeAdminOperation: (operation: unknown) => string
}

/**
 * The result of a run. `situations` names all of the protocol's coverage goals, reached or not. A coverage goal is
 * something that should happen in some runs, such as an election.
 */
export type Played = Outcome & { readonly situations: readonly string[] }

/** A run whose recording would exceed this size is saved without one. */
const recordingBytesMax = 8_000_000

/** The built-in protocols. */
export const protocols: readonly Protocol[] = ownSubjects.map(({ subject, settings, describe = valueText }) =>
  protocolOf(subject, { argument: subject.name, settings, describe }),
)

/** Returns a built-in protocol, or loads one from a file. Throws `UsageError`. */
export async function findProtocol(argument: string): Promise<Protocol> {
  if (!isFile(argument)) return protocolNamed(argument)

  return userProtocolOf(await subjectOfFile(argument), argument)
}

/** Makes a `Protocol` from the subject that a user's file exports. */
export function userProtocolOf(subject: Subject, file: string): Protocol {
  const protocol: Protocol = {
    ...protocolOf(subject, { argument: file, settings: undefined, describe: valueText }),
    record: (plan) => recordTape(subject, plan, recordingBytesMax),
  }
  // The file may also export a subject that was built by hand.
  if (descriptionOf(subject) === undefined) return protocol

  const described = subject as Subject<SimulatedNode, ParticipantNode<unknown>>
  return { ...protocol, searchShortRun: (...run) => searchShortRun(described, ...run) }
}

/** Throws `UsageError` for an unknown name. */
export function protocolNamed(name: string): Protocol {
  const found = protocols.find((protocol) => protocol.name === name)
  if (found !== undefined) return found

  const names = protocols.map((protocol) => protocol.name)
  const suggestion = closest(name, names)
  const hint =
    suggestion === undefined
      ? `use one of ${names.join(', ')}, or a file such as ./${name}.ts`
      : `did you mean ${suggestion}?`
  throw new UsageError(`unknown protocol ${JSON.stringify(name)}: ${hint}`)
}

/** Makes a `Protocol` from a simulator's subject, and from the `details` that a subject does not have. */
export function protocolOf<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  details: Pick<Protocol, 'argument' | 'settings' | 'describe'>,
): Protocol {
  return {
    ...details,
    name: subject.name,
    contestChecks: subject.contests?.checks ?? [],
    describeAdminOperation: (operation) => subject.administration?.describe(operation) ?? valueText(operation),
    draw: (seed, options) => drawPlan(subject, seed, options),
    run(plan, { onEntry, ...options } = {}) {
      // The coverage goals are known only once the run has started, so `instrumented` fills in this list.
      const situations: string[] = []
      const observed = instrumented(subject, situations, details.describe, onEntry)
      const logging = onEntry === undefined ? {} : logToTimeline(onEntry)

      const outcome = simulate(observed, plan, { ...logging, ...options })
      return { ...outcome, situations }
    },
    shrink: (plan, invariant, options) => shrink(subject, plan, invariant, options),
  }
}
