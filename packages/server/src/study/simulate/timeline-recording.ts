import { logText } from 'synod/internal/simulator'
import type { RunOptions, SimulatedNode, Subject } from 'synod/internal/simulator'

// Observes a run of the simulator, to record its timeline and the names of its coverage goals (things that should
// happen in some run, such as an election). A `Subject` is a protocol in the form that the simulator runs.

/** A line of a run's timeline: a client's request or response, or a member's log message. */
export interface TimelineEntry {
  readonly at: number
  readonly who: string
  readonly text: string
}

/** Receives each line of the timeline. */
export type OnEntry = (entry: TimelineEntry) => void

/**
 * Returns a subject that behaves like the given one, but lets the caller observe a run. It appends the names of the
 * run's coverage goals to `situations`. If `onEntry` is given, it also reports each request and response there.
 */
export function instrumented<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  situations: string[],
  describe: (operation: unknown) => string,
  onEntry: OnEntry | undefined,
): Subject<Simulated, Node> {
  return {
    ...subject,
    play(plan, stage) {
      // The simulator calls `play` at the start of a run. `stage` is the simulated world, with its clock. The result is
      // the system under test, to which the simulator sends the requests of the plan.
      const system = subject.play(plan, stage)
      situations.push(...system.situations.map(({ name }) => name))
      if (plan.contests !== undefined) situations.push(...(subject.contests?.goals ?? []))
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
export function logToTimeline(onEntry: OnEntry): RunOptions {
  return {
    log: (at, who, level, message, fields) => {
      const prefix = level === 'warn' || level === 'error' ? `${level}: ` : ''
      onEntry({ at, who, text: prefix + logText(message, fields) })
    },
  }
}
