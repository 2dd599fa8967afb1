import { counted, grouped, sizeOf } from 'synod/internal/simulator'
import { invocation, quoted } from '../../../base/shell.ts'
import type { NotWritten, ReplayFile, SavedFailure } from '../finding.ts'
import { contestsLeftText } from '../plan-size.ts'
import type { Protocol } from '../protocols.ts'
import { headingText } from '../run-heading.ts'
import { eventsText, violationText } from '../timeline.ts'

// Describes a failed run of `synod simulate` after it was shrunk and saved. Shrinking removes faults and requests,
// which the output calls "events", from the run's plan. `place` is the replay file, or says why none was written.

/** The command that replays a failed seed: from its file if that was written, and otherwise from the seed. */
export function replayCommand(
  saved: SavedFailure | undefined,
  seed: number,
  protocol: Protocol,
  scenario?: string,
): string {
  const { name, argument } = protocol
  if (saved?.place.file !== undefined) {
    // The replay file's protocol name is enough to find a built-in protocol. A user's protocol needs its source file,
    // which was the `argument` on the command line.
    const isBuiltIn = name === argument
    const protocolFile = isBuiltIn ? '' : `${quoted(argument)} `
    return `${invocation()} simulate ${protocolFile}--artefact ${quoted(saved.place.file)}`
  }

  const scenarioFlag = scenario === undefined ? '' : ` --scenario ${quoted(scenario)}`
  return `${invocation()} simulate ${quoted(argument)} --seed ${seed}${scenarioFlag}`
}

/** Describes how the run was shrunk, what happens in it, and where it was saved. */
export function savedFailureText(saved: SavedFailure, protocol: Protocol): string {
  const { plan, violation, place } = saved
  const run = `${headingText(plan)}${eventsText(plan, protocol)}${violationText(violation)}`
  return `${shrinkingText(saved)}\n${run}\n\n${placeText(place)}\n`
}

function shrinkingText({ plan, shrunk, unshrunk }: SavedFailure): string {
  if (shrunk === undefined) return `Not shrunk, because ${unshrunk}.`

  const { from, to, runs, seconds, stoppedBy } = shrunk
  const contestsLeft = contestsLeftText(plan)
  const change = contestsLeft === undefined ? `from ${counted(from, 'event')} to ${grouped(to)}` : `to ${contestsLeft}`
  const text = `Shrunk ${change}, in ${counted(runs, 'run')} and ${grouped(seconds, 1)} s.`
  if (stoppedBy === undefined) return text

  const reason = stoppedBy === 'time limit' ? 'reached its work limit' : 'was interrupted'
  return `${text} Shrinking ${reason}, so a smaller run may also fail.`
}

function placeText(place: ReplayFile | NotWritten): string {
  if (place.file === undefined) return `Not written: ${place.why}`

  return `Written to ${place.file}, ${counted(place.bytes, 'byte')}.`
}

/** The JSON form of `savedFailureText`. */
export function savedFailureJson({ plan, violation, shrunk, unshrunk, place }: SavedFailure): object {
  return {
    shrunk: shrunk ?? null,
    ...(unshrunk === undefined ? {} : { unshrunk }),
    smallest: { nodes: plan.nodes.length, events: sizeOf(plan), message: violation.message },
    artefact: place.file ?? null,
    ...(place.file === undefined ? { notWritten: place.why } : { bytes: place.bytes }),
  }
}
