// Starts a run from a lesson or a replay file. The protocol, its lens (which translates it for the page) and its
// picture are loaded on demand, so that the browser downloads only those that it shows.
//
// A replay file, which the simulator's API calls an artefact, holds one of three things:
// - A plan: the script of a simulated run. The page simulates it again.
// - A plan with a tape: the recorded states and messages of a user's own protocol, whose code the page does not have.
// - An exploration: a path that the model checker has found.
//
// The text of such a file may come from the student's disk, or from a link that someone has shared.

import { ArtefactUnreadable, readArtefact, type Artefact, type Plan } from 'synod/internal/simulator'
import type { Picture } from '../pictures/picture.ts'
import { recordOf } from '../protocols.ts'
import type { Record as StartRecording } from '../recording/recorder.ts'
import type { Recorded } from '../recording/recording.ts'
import { rulesOff, type SwitchedPlan } from '../recording/rule-switch.ts'
import type { Tape } from '../server.ts'
import type { Lesson } from './lesson.ts'
import { rules } from './rules.ts'

/** A run whose recording has started. */
export interface StartedRun {
  /** What the run has recorded so far. */
  readonly record: Recorded
  readonly picture: Picture
  /** If the run comes from a replay file: the hash of the original run's events, to compare the replay with. */
  readonly trace?: string
  /** A function that starts the same protocol with another plan. Undefined if the run cannot be changed. */
  readonly begin?: StartRecording
}

/** For each picture's file, a function that loads its component. Vite generates this object. */
const pictureLoaders = import.meta.glob<Picture>('../pictures/*.tsx', { import: 'Picture' })

async function withPicture(record: Recorded): Promise<StartedRun> {
  const name = record.lens.picture ?? 'generic'
  const load = pictureLoaders[`../pictures/${name}.tsx`]
  if (load === undefined) throw new Error(`There is no picture named “${name}”`)

  return { record, picture: await load() }
}

async function beginPlan(plan: SwitchedPlan): Promise<StartedRun> {
  const { protocol } = plan
  // A plan's `without` names the protocol rules that it switches off.
  for (const name of rulesOff(plan))
    if (rules.get(name)?.protocol !== protocol)
      throw new ArtefactUnreadable(`plan.without: ${protocol} has no rule named ${JSON.stringify(name)}`)

  // `recordOf` loads the code of the plan's protocol.
  const begin: StartRecording = await recordOf(plan)
  const record = begin(plan)
  return { ...(await withPicture(record)), begin }
}

/** Shows the tape of a user's own protocol. `text` is the replay file that contains it. */
async function beginTape(text: string, plan: Plan, tape: Tape): Promise<StartedRun> {
  const [{ checkRun }, { TapedRecording }] = await Promise.all([
    import('../server.ts'),
    import('../recording/taped.ts'),
  ])

  // `checkRun` throws if the text is malformed. `beginFile` has checked a text from the disk, but not one from a link.
  // A link has no file name, so the error message gets a generic one.
  checkRun('run.json', text)
  return withPicture(new TapedRecording(text, plan.protocol, tape, plan))
}

/**
 * Like `beginArtefact`, for a file from the student's disk: checks it as the command line does, and names it in errors.
 */
export async function beginFile(file: string, text: string): Promise<StartedRun> {
  if (!isExploration(text)) (await import('../server.ts')).checkRun(file, text)

  try {
    return await beginArtefact(text)
  } catch (cause) {
    if (!(cause instanceof ArtefactUnreadable)) throw cause
    throw new Error(`${file} cannot be replayed: ${cause.message}`, { cause })
  }
}

/** An exploration's file says so in its field `synod`. This does not parse the text, which may be malformed. */
function isExploration(text: string): boolean {
  return /"synod"\s*:\s*"exploration"/.test(text)
}

/** Starts the run in the text of a replay file. Throws an error that says why the text is not one. */
export async function beginArtefact(text: string): Promise<StartedRun> {
  if (isExploration(text)) {
    // The model checker and its models are loaded on demand.
    const { recordExploration } = await import('../explorations.ts')
    return withPicture(await recordExploration(text))
  }

  const { plan, trace, recording: tape }: Artefact & { readonly recording?: Tape } = readArtefact(text)
  // The page does not load the contests with which a plan may begin. They have no effect on the rest of its run.
  const run = await (tape === undefined ? beginPlan({ ...plan, contests: undefined }) : beginTape(text, plan, tape))

  // The link to a simulated run holds only its plan. Its trace hash is empty, so there is nothing to compare with.
  return trace === '' ? run : { ...run, trace }
}

/** Starts a lesson's own run, or one of its variants. */
export async function beginLessonRun(lesson: Lesson, variant?: string): Promise<StartedRun> {
  const run = variant === undefined ? lesson : lesson.variants?.[variant]
  if (run === undefined) throw new Error(`The lesson “${lesson.listing.title}” has no run named “${variant}”`)
  if (run.exploration !== undefined) return beginArtefact(JSON.stringify(run.exploration))

  // A variant's plan lists only the fields that differ from the lesson's own plan.
  return beginPlan({ ...lesson.plan, ...run.plan } as SwitchedPlan)
}
