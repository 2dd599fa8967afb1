import { isExploration } from 'synod/internal/explorer'
import type { DescribedSpace } from 'synod/internal/lab'
import { valueText, writeArtefact } from 'synod/internal/simulator'
import { UsageError } from '../../base/exit.ts'
import { readText } from '../../base/input.ts'
import { explorationIn } from '../explore/artefact.ts'
import { modelNamed, spaceOf } from '../explore/models.ts'
import { modelForReplay, withDescription } from '../explore/own-protocol.ts'
import { recordPath } from '../explore/record-path.ts'
import { artefactIn } from '../simulate/files/artefact-file.ts'
import { checkPlan } from '../simulate/files/plan-shape.ts'
import { subjectOfFile } from '../simulate/protocol-file.ts'
import { protocolOf } from '../simulate/protocols.ts'
import { checkRun } from './check-run.ts'
import { stepTapeIn, withTape } from './tape-format.ts'
import { recordTape } from './tape.ts'

// Prepares the text of a replay file for the page of `synod play`. Such a file comes either from the model checker (an
// "exploration") or from the simulator (an "artefact"), and may include a recording of the run (a "tape").

/** Returns the text of a replay file. Throws `UsageError` if the page could not show it. */
export function readReplayFile(file: string): string {
  if (/\.m?[jt]s$/.test(file))
    throw new UsageError(`${file} is a module, not a replay file. To get one, run: npx synod simulate ${file}`)

  const text = readText(file)
  if (isExploration(text)) {
    const { model, bounds } = explorationIn(file, text)
    // A user's protocol comes with a recording of the steps (a tape), which `stepTapeIn` validates. For a built-in
    // model, the page builds the model itself. Build it here too, only to report an invalid name or bounds now.
    const isBuiltIn = stepTapeIn(file, text) === undefined
    if (isBuiltIn) spaceOf(modelNamed(model), bounds)
  } else {
    // The file comes from the simulator.
    checkRun(file, text)
  }
  return text
}

/** Repeats a replay file's run with the user's protocol, and returns the file's text with a new recording. */
export async function recordWithUserProtocol(file: string | undefined, protocolFile: string): Promise<string> {
  if (file === undefined)
    throw new UsageError('--protocol needs a replay file, which `synod simulate` writes when a run fails')

  const text = readText(file)
  // A file from the model checker holds a path of events, which is followed in a model of the user's protocol.
  if (isExploration(text)) {
    const exploration = explorationIn(file, text)
    return withDescription(protocolFile, (description) => {
      const model = modelForReplay(file, exploration, description)
      return recordPath(model.space(exploration.bounds) as DescribedSpace, exploration)
    })
  }

  // A file from the simulator holds a plan of faults and requests, which is simulated with the user's protocol.
  const artefact = artefactIn(file, text)
  const subject = await subjectOfFile(protocolFile)
  const { plan } = artefact
  if (plan.protocol !== subject.name)
    throw new UsageError(`${file} is a replay file for ${plan.protocol}, not for ${subject.name}`)

  // The valid settings of a user's protocol are not known, so `checkPlan` accepts any.
  const protocol = protocolOf(subject, { argument: protocolFile, settings: undefined, describe: valueText })
  checkPlan(`${file}: plan`, plan, protocol)

  const recordingBytesMax = Infinity
  return withTape(writeArtefact(artefact), recordTape(subject, plan, recordingBytesMax))
}
