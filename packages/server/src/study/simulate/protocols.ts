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
export interface Listener extends Pick<RunOptions, 'beat' | 'isCheckEnabled'> {
  readonly onEntry?: OnEntry | undefined
}

/** A protocol as `synod simulate` uses it: the simulator's `Subject`, without the types of its members and nodes. */
export interface Protocol {
  readonly name: string
  /** Its name on the command line. */
  readonly argument: string
  /** All settings that a scenario may fix, each with a sample value. Undefined if they are not known. */
  readonly settings: unknown
  /** Generates the plan of a seed, which describes a whole run. */
  draw(seed: number, options: SwarmOptions): Plan
  run(plan: Plan, listener?: Listener): Played
  /** Removes events from a failing plan. Returns undefined if the plan does not violate the invariant. */
  shrink(plan: Plan, invariant: string, options: ShrinkOptions): Shrunk | undefined
  /** Only for a user's protocol: records a run for the playground. Returns null if the run is too long. */
  readonly record?: (plan: Plan) => Tape | null
  /** Describes a client's operation for people. */
  readonly describe: (operation: unknown) => string
  /** Describes an administrator's operation for people. */
  readonly describeAdminOperation: (operation: unknown) => string
}

/** The result of a run, with the names of all its coverage goals. */
export type Played = Outcome & { readonly situations: readonly string[] }

const recordingBytesMax = 8_000_000

/** All protocols that can be simulated. */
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

/** Adds what the command needs beyond the subject itself. */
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
      const situations: string[] = []
      const observed = instrumented(subject, situations, details.describe, onEntry)
      const logging = onEntry === undefined ? {} : logOf(onEntry)

      const outcome = simulate(observed, plan, { ...logging, ...options })
      return { ...outcome, situations }
    },
    shrink: (plan, invariant, options) => shrink(subject, plan, invariant, options),
  }
}

/** Wraps a subject, so that a run adds the names of its coverage goals to `situations`, and reports its operations. */
function instrumented<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  situations: string[],
  describe: Protocol['describe'],
  onEntry: OnEntry | undefined,
): Subject<Simulated, Node> {
  return {
    ...subject,
    play(plan, stage) {
      // `play` is the system under test in one run. Its methods are wrapped below, so that they add to the timeline.
      const play = subject.play(plan, stage)
      situations.push(...play.situations.map(({ name }) => name))
      if (onEntry === undefined) return play

      const submit = play.submit.bind(play)
      const abandoned = play.abandoned.bind(play)
      play.submit = (id, client, operation, respond) => {
        onEntry({ at: stage.now(), who: client, text: `asks ${id}: ${describe(operation)}` })
        submit(id, client, operation, (how, response) => {
          onEntry({ at: stage.now(), who: client, text: `response: ${how}` })
          respond(how, response)
        })
      }

      const administer = play.administer?.bind(play)
      if (administer !== undefined) {
        play.administer = (id, operation, respond) =>
          administer(id, operation, (how) => {
            onEntry({ at: stage.now(), who: 'administrator', text: `response from ${id}: ${how}` })
            respond(how)
          })
      }

      play.abandoned = (client) => {
        onEntry({ at: stage.now(), who: client, text: 'gives up waiting' })
        abandoned(client)
      }
      return play
    },
  }
}

/** The option that adds the members' log messages to the timeline. */
function logOf(onEntry: OnEntry): RunOptions {
  return {
    log: (at, who, level, message, fields) => {
      const prefix = level === 'warn' || level === 'error' ? `${level}: ` : ''
      onEntry({ at, who, text: prefix + logText(message, fields) })
    },
  }
}
