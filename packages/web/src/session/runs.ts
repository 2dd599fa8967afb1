// Starts a run from a lesson or a replay file. The protocol, its lens and its picture are loaded on demand, so that a
// page downloads only those that it shows.
//
// A replay file (an artefact, in the simulator's API) holds either a simulator plan or an exploration, which is a path
// of the model checker. For a user's own protocol it also holds a tape: the recorded states and messages.

import { ArtefactUnreadable, readArtefact, type Artefact, type Plan } from 'synod/internal/simulator'
import type { Picture } from '../pictures/picture.ts'
import { recordOf } from '../protocols.ts'
import type { Record } from '../recording/recorder.ts'
import type { Recorded } from '../recording/recording.ts'
import { rulesOff, type SwitchedPlan } from '../recording/rule-switch.ts'
import type { Tape } from '../server.ts'
import type { Lesson } from './lesson.ts'
import { rules } from './rules.ts'

/** A run whose recording has started. */
export interface StartedRun {
  readonly record: Recorded
  readonly picture: Picture
  /** The trace hash in the replay file, if the run comes from one. */
  readonly trace?: string
  /** Starts the same protocol with another plan. Undefined if the run cannot be changed. */
  readonly begin?: Record
}

const pictures = import.meta.glob<Picture>('../pictures/*.tsx', { import: 'Picture' })

async function withPicture(record: Recorded): Promise<StartedRun> {
  const name = record.lens.picture ?? 'generic'
  const load = pictures[`../pictures/${name}.tsx`]
  if (load === undefined) throw new Error(`There is no picture named “${name}”`)

  return { record, picture: await load() }
}

async function beginPlan(plan: SwitchedPlan): Promise<StartedRun> {
  const { protocol } = plan
  for (const name of rulesOff(plan))
    if (rules.get(name)?.protocol !== protocol)
      throw new ArtefactUnreadable(`plan.without: ${protocol} has no rule named ${JSON.stringify(name)}`)

  const begin = await recordOf(plan)
  return { ...(await withPicture(begin(plan))), begin }
}

/** Shows the tape of a user's own protocol. It is checked here, because it may come from a link instead of a file. */
async function beginTape(text: string, plan: Plan, tape: Tape): Promise<StartedRun> {
  const [{ checkRun }, { TapedRecording }] = await Promise.all([
    import('../server.ts'),
    import('../recording/taped.ts'),
  ])

  checkRun('run.json', text)
  return withPicture(new TapedRecording(text, plan.protocol, tape, plan))
}

/** Checks a file as the command line does, and starts its run. Throws an error that says what is wrong, and where. */
export async function beginFile(file: string, text: string): Promise<StartedRun> {
  if (!isExploration(text)) (await import('../server.ts')).checkRun(file, text)

  try {
    return await beginArtefact(text)
  } catch (cause) {
    if (!(cause instanceof ArtefactUnreadable)) throw cause
    throw new Error(`${file} cannot be replayed: ${cause.message}`, { cause })
  }
}

function isExploration(text: string): boolean {
  return /"synod"\s*:\s*"exploration"/.test(text)
}

/** Throws an error that says why the text is not a replay file. */
export async function beginArtefact(text: string): Promise<StartedRun> {
  if (!isExploration(text)) {
    const { plan, trace, recording }: Artefact & { readonly recording?: Tape } = readArtefact(text)
    const started = recording === undefined ? beginPlan(plan) : beginTape(text, plan, recording)
    const run = await started
    // A link holds only a plan, so its trace hash is empty, and there is nothing to compare the replay with.
    return trace === '' ? run : { ...run, trace }
  }

  // The model checker and its models are loaded on demand.
  const { recordExploration } = await import('../explorations.ts')
  return withPicture(await recordExploration(text))
}

/** Starts a lesson's own run, or one of its variants. */
export async function beginLessonRun(lesson: Lesson, variant?: string): Promise<StartedRun> {
  const run = variant === undefined ? lesson : lesson.variants?.[variant]
  if (run === undefined) throw new Error(`The lesson “${lesson.listing.title}” has no run named “${variant}”`)
  if (run.exploration !== undefined) return beginArtefact(JSON.stringify(run.exploration))
  return beginPlan({ ...lesson.plan, ...run.plan } as SwitchedPlan)
}
