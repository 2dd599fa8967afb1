import { checkTitle, counted } from 'synod/internal/simulator'
import type { Artefact } from 'synod/internal/simulator'
import { CommandError, exitCodes } from '../../base/exit.ts'
import { printJson, printLine } from '../../terminal/output.ts'
import type { Interruption } from '../../terminal/interruption.ts'
import type { Protocol } from './protocols.ts'
import type { SimulateOptions } from './settings.ts'
import { headingText } from './run-heading.ts'
import { endingText, eventsText, fullTimelineText } from './timeline.ts'
import type { Result } from './tasks.ts'
import { ThreadDied } from '../../simulation/task-thread.ts'
import type { Thread } from './thread.ts'

/**
 * `synod simulate --artefact`: runs the plan of a replay file (`artefact`), and reports whether it fails in the same
 * way. Returns the exit code. `trace` is a hash of all events of a run, so two runs with the same one were identical.
 */
export async function replay(
  artefact: Artefact,
  protocol: Protocol,
  thread: Thread,
  options: SimulateOptions,
  interruption: Interruption,
): Promise<number> {
  // Ctrl-C stops the thread, which ends the run.
  interruption.endBy(() => void thread.stop())
  const quiet = options.quiet === true || options.json === true
  const result = await runPlan(thread, artefact, { withTimeline: !quiet })
  if (result === undefined) return exitCodes.interrupted

  const match = compareViolations(artefact, result)
  const found = result.violation

  if (options.json === true) {
    const { invariant, message } = artefact.violation ?? {}
    printJson({
      protocol: protocol.name,
      outcome: match,
      expected: invariant === undefined ? null : { invariant, message },
      found: found ?? null,
      sameRun: result.trace === artefact.trace,
    })
  } else {
    // If the run differs from the recorded one, either the code has changed or the protocol is not deterministic. A
    // second replay tells which.
    const isSameRun = result.trace === artefact.trace
    const secondReplay = isSameRun ? result : await runPlan(thread, artefact, { withTimeline: false })
    if (secondReplay === undefined) return exitCodes.interrupted

    const events = quiet ? eventsText(artefact.plan, protocol) : fullTimelineText(result, protocol)
    printLine(`${headingText(artefact.plan)}${events}${endingText(result)}\n`)
    printLine(`${determinismText(artefact, result, secondReplay)}\n${matchText(match, artefact, result)}`)
  }

  return found === undefined ? exitCodes.ok : exitCodes.failed
}

/** Resolves to undefined after Ctrl-C. Throws `CommandError` if the run crashes its thread. */
async function runPlan(
  thread: Thread,
  { plan }: Artefact,
  { withTimeline }: { withTimeline: boolean },
): Promise<Result | undefined> {
  try {
    return await thread.replay(plan, withTimeline)
  } catch (error) {
    if (!(error instanceof ThreadDied)) throw error
    throw new CommandError(`the replay's worker thread died: ${error.message}`)
  }
}

/** Which violation the replay had, compared with the recorded one. */
type ViolationMatch = 'same' | 'another' | 'none'

function compareViolations({ violation }: Artefact, result: Result): ViolationMatch {
  if (result.violation === undefined) return 'none'
  return result.violation.invariant === violation?.invariant ? 'same' : 'another'
}

/** Says whether the replay had exactly the recorded events, and if not, what the likely reason is. */
function determinismText({ trace }: Artefact, result: Result, secondReplay: Result): string {
  if (result.trace === trace) return `The run is identical to the recorded one (${counted(result.events, 'event')}).`
  if (result.trace === secondReplay.trace)
    return `The run differs from the recorded one, probably because the code has changed. Its trace hash is now ${result.trace}.`
  return (
    'The run differs from the recorded one, and from a second replay, so the protocol is not deterministic. ' +
    'Look for Math.random, Date, or mutable data outside `state`.'
  )
}

function matchText(match: ViolationMatch, { violation }: Artefact, result: Result): string {
  const expected = violation === undefined ? 'no violation' : `a violation of "${checkTitle(violation.invariant)}"`
  const found = checkTitle(result.violation?.invariant ?? '')
  switch (match) {
    case 'same':
      return `The violation was reproduced: ${found}.`
    case 'another':
      return `A different violation occurred: ${found}. The replay file recorded ${expected}.`
    case 'none': {
      const remark = violation === undefined ? '' : ' Either the bug is fixed, or this run no longer triggers it.'
      return `No violation occurred. The replay file recorded ${expected}.${remark}`
    }
  }
}
