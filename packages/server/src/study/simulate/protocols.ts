import { drawPlan, logText, shrink, simulate, valueText } from 'synod/internal/simulator'
import type {
  SimulatedNode,
  Outcome,
  Plan,
  RunOptions,
  Shrunk,
  ShrinkOptions,
  Subject,
  SwarmOptions,
} from 'synod/internal/simulator'
import { ownSubjects } from 'synod/internal/lab'
import { UsageError } from '../../base/exit.ts'
import { closest } from '../../base/suggestions.ts'
import type { Tape } from '../play/tape-format.ts'
import { recordTape } from '../play/tape.ts'
import { isFile, subjectOfFile } from './protocol-file.ts'

/** A line of a run's timeline: a client's request or response, or a member's log message. */
export interface TimelineEntry {
  readonly at: number
  readonly who: string
  readonly text: string
}

/** Receives each line of the timeline. */
export type OnEntry = (entry: TimelineEntry) => void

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
  /** Generates the plan of a seed, which describes a whole run. */
  draw(seed: number, options: SwarmOptions): Plan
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

const recordingBytesMax = 8_000_000

/** The built-in protocols. */
export const protocols: readonly Protocol[] = ownSubjects.map(({ subject, settings, describe = valueText }) =>
  protocolOf(subject, { argument: subject.name, settings, describe }),
)

/** Returns a built-in protocol, or loads one from a file. Throws `UsageError`. */
export async function findProtocol(argument: string): Promise<Protocol> {
  if (!isFile(argument)) return protocolNamed(argument)

  const subject = await subjectOfFile(argument)
  return {
    ...protocolOf(subject, { argument, settings: undefined, describe: valueText }),
    record: (plan) => recordTape(subject, plan, recordingBytesMax),
  }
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

/**
 * Returns a subject that behaves like the given one, but lets the caller observe a run. It appends the names of the
 * run's coverage goals to `situations`. If `onEntry` is given, it also reports each request and response there.
 */
function instrumented<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  situations: string[],
  describe: Protocol['describe'],
  onEntry: OnEntry | undefined,
): Subject<Simulated, Node> {
  return {
    ...subject,
    play(plan, stage) {
      // The simulator calls `play` at the start of a run. `stage` is the simulated world, with its clock. The result is
      // the system under test, to which the simulator sends the requests of the plan.
      const system = subject.play(plan, stage)
      situations.push(...system.situations.map(({ name }) => name))
      if (onEntry === undefined) return system

      // Wrap the three methods through which requests pass. First, a client sends an operation to the node `id`.
      const submit = system.submit.bind(system)
      system.submit = (id, client, operation, respond) => {
        onEntry({ at: stage.now(), who: client, text: `asks ${id}: ${describe(operation)}` })
        submit(id, client, operation, (outcome, response) => {
          onEntry({ at: stage.now(), who: client, text: `response: ${outcome}` })
          respond(outcome, response)
        })
      }

      // An administrator sends an operation. The timeline takes that request from the plan, so only the response is
      // added.
      const administer = system.administer?.bind(system)
      if (administer !== undefined) {
        system.administer = (id, operation, respond) =>
          administer(id, operation, (outcome) => {
            onEntry({ at: stage.now(), who: 'administrator', text: `response from ${id}: ${outcome}` })
            respond(outcome)
          })
      }

      // A client stops waiting for its response.
      const abandoned = system.abandoned.bind(system)
      system.abandoned = (client) => {
        onEntry({ at: stage.now(), who: client, text: 'gives up waiting' })
        abandoned(client)
      }
      return system
    },
  }
}

/** The option that adds the members' log messages to the timeline. */
function logToTimeline(onEntry: OnEntry): RunOptions {
  return {
    log: (at, who, level, message, fields) => {
      const prefix = level === 'warn' || level === 'error' ? `${level}: ` : ''
      onEntry({ at, who, text: prefix + logText(message, fields) })
    },
  }
}
