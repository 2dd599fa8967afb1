import { ownSubjects } from 'synod/internal/lab'
import {
  ArtefactUnreadable,
  hasOnlyContests,
  readArtefact,
  valueText,
  type Artefact,
  type Plan,
} from 'synod/internal/simulator'
import { quoted } from '../../base/shell.ts'
import { UsageError } from '../../base/exit.ts'
import { checkPlan } from '../simulate/files/plan-shape.ts'
import { checkTape } from './tape-format.ts'

// Validates a replay file from the simulator before the playground shows it. The page imports this module too, so that
// it rejects a file with the same message as `synod play`.
//
// Every such file (an `Artefact`) has a plan, which lists the faults and requests of one run. The page can simulate the
// plan of a built-in protocol by itself. It lacks the code of a user's protocol, so such a file also has a `recording`
// of the run, which is null if the run was too long to record.

/** Throws `UsageError` unless the text is a valid replay file that has a recording or a built-in protocol. */
export function checkRun(file: string, text: string): void {
  const { plan: fullPlan, recording } = parseReplayFile(file, text)
  // A file that the playground has saved may have an extra field, `without`, which names the protocol's rules that the
  // user switched off. Only the page knows the valid names, so the field is left out of the validation here.
  const { without: _, ...plan } = fullPlan

  if (hasOnlyContests(plan)) {
    const replay = `npx synod simulate --artefact ${quoted(file)}`
    throw new UsageError(
      `${file} holds a contest of bare engines, which the playground cannot draw. List its events: ${replay}`,
    )
  }

  const command = `npx synod play ${quoted(file)} --protocol ./protocol.ts`
  if (recording === null)
    throw new UsageError(`${file} has no recording, because its run is too long. Pass the protocol's file: ${command}`)
  if (recording !== undefined) {
    checkRecordedRun(file, fullPlan, recording)
    return
  }

  // There is no recording, so the protocol must be a built-in one. The simulator calls a protocol a `subject`.
  const found = ownSubjects.find(({ subject }) => subject.name === plan.protocol)
  if (found === undefined)
    throw new UsageError(
      `${file} is a run of ${JSON.stringify(plan.protocol)}, which is not a built-in protocol. ` +
        `Pass the protocol's file: ${command}`,
    )

  // `checkPlan` needs a sample of the protocol's settings, and the functions that describe its operations. It takes an
  // operation for valid if describing it does not throw.
  const { subject, settings, describe = valueText } = found
  const { name, administration } = subject
  const describeAdminOperation = (operation: unknown): string =>
    administration?.describe(operation) ?? valueText(operation)

  try {
    checkPlan(`${file}: plan`, plan, { name, settings, describe, describeAdminOperation })
  } catch (cause) {
    if (!(cause instanceof UsageError)) throw cause

    throw new UsageError(
      `${cause.message}\nIf it comes from your own protocol that is also called ${name}, ` +
        `pass that protocol's file: ${command}`,
      { cause },
    )
  }
}

/** Without the protocol's code, its settings and operations cannot be validated, so any value is accepted for them. */
function checkRecordedRun(file: string, plan: Plan, recording: unknown): void {
  const protocol = { name: plan.protocol, settings: undefined, describe: valueText, describeAdminOperation: valueText }
  checkPlan(`${file}: plan`, plan, protocol)
  checkTape(`${file}: recording`, recording, plan)
}

function parseReplayFile(
  file: string,
  text: string,
): Artefact & { readonly plan: { readonly without?: unknown }; readonly recording?: unknown } {
  try {
    return readArtefact(text)
  } catch (cause) {
    if (!(cause instanceof ArtefactUnreadable)) throw cause
    throw new UsageError(`${file} cannot be replayed: ${cause.message}`, { cause })
  }
}
