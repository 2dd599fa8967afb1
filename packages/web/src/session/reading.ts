import { present } from 'synod/internal/core'
import type { Lesson, Scene, Step } from './lesson.ts'
import { simulateInSlices, type Seek } from './slices.ts'
import { beginLessonRun, type StartedRun } from './runs.ts'

/** Bounds for the animation between two steps, in real milliseconds. */
const animationMinMs = 500
const animationMaxMs = 2200
/** The real time that the animation gives one message, in milliseconds. */
const messagePlayingMs = 500

/** What one picture shows: the moment `at` of a run, with the highlights that the lesson asks for in `scene`. */
export interface Shown {
  readonly run: StartedRun
  readonly scene: Scene
  readonly at: number
  /** The moment of the previous step, or 0. */
  readonly since: number
}

/**
 * A lesson and the student's place in it. With n steps, the pages 0 to n - 1 are the steps, page n is the question, and
 * page n + 1 is the last page, which leads to the challenge.
 *
 * Each step shows a scene: a moment of a simulated run. A lesson has its own run, and may have further ones, called
 * variants. A scene's field `run` is the name of its variant, or undefined for the lesson's own run.
 *
 * When the student turns to the next step, the picture moves from the previous step's moment (`since`) to the new one
 * (`target`), and `at` is where that animation currently is.
 */
export class Reading implements Shown {
  readonly name: string
  readonly lesson: Lesson
  page = 0
  /** The moment in the picture. It trails the step's moment during an animation. */
  at = 0
  /** The index of the student's answer. */
  answer: number | undefined
  /** The indexes of the answers in random order, so that an answer's position gives nothing away. */
  readonly answerOrder: number[] = []
  /** Set while a run is being simulated. */
  seek: Seek | undefined
  /** By the name of the variant. The key of the lesson's own run is undefined. */
  private readonly runs = new Map<string | undefined, StartedRun>()

  constructor(name: string, lesson: Lesson, random = Math.random) {
    this.name = name
    this.lesson = lesson

    // Inserting each answer at a random position shuffles them.
    for (const i of lesson.question.answers.keys()) {
      const position = Math.floor(random() * (i + 1))
      this.answerOrder.splice(position, 0, i)
    }
  }

  /**
   * Simulates each run up to its last step, so that turning a page takes no work. `isWanted` returns false once the
   * student has navigated elsewhere, which cuts the simulation short.
   */
  async load(isWanted: () => boolean): Promise<void> {
    const { lesson } = this
    // A step can show a second scene beside its own. The challenge's starting point is a scene too.
    const scenes = [...lesson.steps, ...lesson.steps.flatMap(({ beside }) => beside ?? []), lesson.challenge]

    for (const variant of new Set(scenes.map(({ run }) => run))) {
      const started = await beginLessonRun(lesson, variant)
      const to = Math.max(...scenes.filter(({ run }) => run === variant).map(({ at }) => at))

      this.runs.set(variant, started)
      this.seek = { record: started.record, from: 0, to }
      await simulateInSlices(this.seek, isWanted)
    }

    this.seek = undefined
  }

  get lastPage(): number {
    return this.lesson.steps.length + 1
  }

  private get stepIndex(): number {
    return Math.min(this.page, this.lesson.steps.length - 1)
  }

  /** The current step. The question and the end keep the last one. */
  get step(): Step {
    return present(this.lesson.steps[this.stepIndex], 'a lesson has steps')
  }

  /** The run and the moment in the picture. The last page shows where the challenge starts. */
  get scene(): Scene {
    return this.page === this.lastPage ? this.lesson.challenge : this.step
  }

  get run(): StartedRun {
    return present(this.runs.get(this.scene.run), 'the lesson is loaded')
  }

  /** The previous step's moment, if this step continues from there. Otherwise 0. */
  get since(): number {
    return animationStart(this.scene, this.lesson.steps[this.stepIndex - 1])
  }

  /** The moment at which the animation ends: the step's moment, unless a violation has ended the run before it. */
  private get target(): number {
    return Math.min(this.scene.at, this.run.record.now)
  }

  /** The step's second run. Its animation keeps pace with that of the first. */
  get beside(): Shown | undefined {
    const scene = this.page === this.lastPage ? undefined : this.step.beside
    if (scene === undefined) return undefined

    const since = animationStart(scene, this.lesson.steps[this.stepIndex - 1]?.beside)
    const run = present(this.runs.get(scene.run), 'the lesson is loaded')

    // If the first picture has a quarter of its way left, then so has this one.
    const remainingShare = this.isMoving ? (this.target - this.at) / (this.target - this.since) : 0
    const at = scene.at - remainingShare * (scene.at - since)
    return { run, scene, since, at }
  }

  get isMoving(): boolean {
    return this.at < this.target
  }

  /** Turns to a page. Even with `isAnimated`, only a move to the following step of the same run is animated. */
  turnTo(page: number, isAnimated = false): void {
    const previousScene = this.scene
    const previousPage = this.page
    this.page = Math.max(0, Math.min(page, this.lastPage))

    const continuesRun = this.page === previousPage + 1 && this.scene.run === previousScene.run
    this.at = isAnimated && continuesRun ? Math.min(previousScene.at, this.target) : this.target
  }

  /** Advances the animation by `passed` real milliseconds. */
  tick(passed: number): void {
    // The animation's duration depends on how many messages could travel, one after the other, in the simulated time.
    const distance = this.target - this.since
    const messageCount = distance / this.run.record.typicalLatency
    const duration = Math.max(animationMinMs, Math.min(animationMaxMs, messageCount * messagePlayingMs))
    this.at = Math.min(this.target, this.at + (distance * passed) / duration)
  }
}

/**
 * A scene continues from the previous one if it shows the same run, and no earlier moment. Otherwise it starts at 0.
 */
function animationStart(scene: Scene, previous: Scene | undefined): number {
  const continues = previous !== undefined && previous.run === scene.run && previous.at <= scene.at
  return continues ? previous.at : 0
}
