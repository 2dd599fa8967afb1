import { ownSubjects } from 'synod/internal/lab'
import { ArtefactUnreadable, readArtefact, valueText, type Artefact, type Plan } from 'synod/internal/simulator'
import { quoted } from '../../base/shell.ts'
import { UsageError } from '../../base/exit.ts'
import { checkPlan } from '../simulate/plan-shape.ts'
import { checkTape } from './tape-format.ts'

// Validates a replay file from the simulator before the playground shows it. Such a file (an `Artefact`) has a plan,
// which lists a run's faults and requests. For a user's own protocol it also has a recording of the run. The page
// imports this module too, so that it rejects a file with the same message as `synod play`.

/** Throws `UsageError` unless the text is a valid replay file that has a recording or a built-in protocol. */
export function checkRun(file: string, text: string): void {
  const { plan: fullPlan, recording } = contentsOf(file, text)
  // The playground adds `without`: the protocol's rules that were switched off. Only the page can validate their names.
  const { without: _, ...plan } = fullPlan

  const command = `npx synod play ${quoted(file)} --protocol ./protocol.ts`
  if (recording === null)
    throw new UsageError(`${file} has no recording, because its run is too long. Pass the protocol's file: ${command}`)
  if (recording !== undefined) {
    checkRecorded(file, fullPlan, recording)
    return
  }

  // Without a recording, the page simulates the plan itself, which needs a built-in protocol.
  const found = ownSubjects.find(({ subject }) => subject.name === plan.protocol)
  if (found === undefined)
    throw new UsageError(
      `${file} is a run of ${JSON.stringify(plan.protocol)}, which is not a built-in protocol. ` +
        `Pass the protocol's file: ${command}`,
    )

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

function checkRecorded(file: string, plan: Plan, recording: unknown): void {
  const protocol = { name: plan.protocol, settings: undefined, describe: valueText, describeAdminOperation: valueText }
  checkPlan(`${file}: plan`, plan, protocol)
  checkTape(`${file}: recording`, recording, plan)
}

function contentsOf(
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
