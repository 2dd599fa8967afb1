import type { Picture } from '../pictures/picture.ts'
import type { Record as StartRecording } from '../recording/recorder.ts'
import type { Recorded } from '../recording/recording.ts'
import type { SwitchedPlan } from '../recording/rule-switch.ts'
import { timeOf } from '../recording/sorted.ts'
import { until } from './edits.ts'
import type { StartedRun } from './runs.ts'
import { Scale } from './scale.ts'
import { simulateInSlices, type Seek } from './slices.ts'
import { isQuiet, keyEventTimes, visibleMoments } from './visible-moments.ts'

/** The simulation stays this far ahead of the picture, so that the timeline can show what comes next. */
const lookaheadMs = 120
/** The width on the timeline of a message with the typical latency. */
const messageWidthPx = 30
/** How long the student watches such a message travel, in real time. */
const messagePlayingMs = 250
/** Playback is this many times as fast while nothing visible happens (`isQuiet`). */
const quietSpeedUp = 4
/** A change of the playback speed takes about this long, in real time. */
const speedEasingMs = 200
/** One step forward covers at most this much simulated time. */
const stepMaxMs = 5000
/** The zoom levels of the timeline, as factors of `messageWidthPx`. */
const zoomFactors = [0.3, 0.45, 0.7, 1, 1.25, 1.8, 2.7, 4]
const initialZoomFactor = 1.25
/** Moments that are closer than this count as the same. */
const epsilon = 1e-6

/** Returns the time at which a run reaches the goal of its challenge, or undefined if it has not so far. */
type FindGoal = (record: Recorded) => number | undefined

/**
 * Plays a run like a video: the page calls it to play, step and rewind, and draws the moment `at`.
 *
 * Going back is a lookup in the recording. Going forward may have to simulate more of the run first. That is done in
 * short slices, so the page stays responsive, and the student may ask for another moment meanwhile. The request in
 * progress is held in `seek`. A newer request replaces it there, and the older one then gives up:
 *
 *   goTo(9000)   `seek` aims at 9,000 ms. The page still shows the previous moment.
 *   goTo(2000)   `seek` now aims at 2,000 ms, and `at` becomes 2,000 once the run has got there. The first request
 *                notices after its current slice that `seek` is no longer its own, and returns without any effect.
 *
 * The recording (`record`) includes the run's `plan`, which is its script of faults and requests, and its `story`,
 * which is the list of events that the page narrates. When the student makes a move, the plan changes, and a new
 * recording replaces the old one.
 */
export class Player {
  /** What has been simulated so far. It may extend beyond the moment that is shown. */
  record: Recorded
  /** The moment that is shown, in simulated time. */
  at = 0
  isPlaying = false
  /** The playback speed that the student has chosen. */
  speed = 1
  /** The component that draws this protocol. */
  readonly picture: Picture
  /** Maps times to pixels on the timeline. */
  scale: Scale
  /** Whether the whole run has been simulated. Its long quiet periods are then drawn short on the timeline (folded). */
  isComplete: boolean
  /** Starts a new recording from a changed plan. Undefined if the run cannot be changed. */
  readonly begin: StartRecording | undefined
  /** Set while the latest request is being simulated. Until then, the page shows the previous moment. */
  seek: Seek | undefined
  /** An index into `zoomFactors`. */
  private zoomLevel = zoomFactors.indexOf(initialZoomFactor)
  /** The actual playback speed. It moves gradually toward `speed`, or toward a multiple of it in quiet periods. */
  private easedSpeed = 1
  private readonly findGoal: FindGoal | undefined

  constructor({ record, picture, begin }: StartedRun, findGoal?: FindGoal) {
    this.findGoal = findGoal
    this.picture = picture
    this.begin = begin
    this.record = record
    // Only a simulated run can be changed. Any other, such as a model checker path, is known in full from the start.
    this.isComplete = begin === undefined
    this.scale = this.newScale()
  }

  private newScale(): Scale {
    const pixelsPerMs = ((zoomFactors[this.zoomLevel] ?? 1) * messageWidthPx) / this.record.typicalLatency
    // The scale folds the long gaps between these moments. Without any, it folds nothing.
    const moments = this.isComplete ? visibleMoments(this.record) : []
    return new Scale(pixelsPerMs, moments)
  }

  /**
   * The time at which the slider ends. While a run is incomplete, the slider grows with the part that is simulated. It
   * starts at 4 seconds, and never exceeds the run's duration.
   */
  get end(): number {
    return this.isComplete ? this.record.now : Math.min(this.duration, Math.max(4000, this.record.now))
  }

  /** The length of the run: the planned one, unless the run has already ended. */
  private get duration(): number {
    const { plan, isOver, now } = this.record
    return isOver || plan === undefined ? now : plan.duration
  }

  /** The plan of the run that is shown, or that is being simulated to replace it. */
  get plan(): SwitchedPlan | undefined {
    return (this.seek?.record ?? this.record).plan
  }

  /**
   * Simulates a run up to `to` without blocking the page, or until `isFound` returns true. Returns false if another
   * request has superseded this one.
   */
  private async simulateTo(record: Recorded, to: number, isFound?: () => boolean): Promise<boolean> {
    const seek = { record, to: Math.min(to, record.plan?.duration ?? to), from: record.now }
    this.seek = seek
    await simulateInSlices(seek, () => this.seek === seek, isFound)
    if (this.seek !== seek) return false

    this.seek = undefined
    return true
  }

  /** Shows a moment. If a changed run is still being simulated, the moment is one of that run. */
  async goTo(time: number): Promise<void> {
    await this.showRecord(this.seek?.record ?? this.record, time)
  }

  /** Shows a moment of the current run, or of a new one that replaces it. */
  private async showRecord(record: Recorded, time: number): Promise<void> {
    const isStillWanted = await this.simulateTo(record, time + lookaheadMs)
    if (!isStillWanted) return

    if (record !== this.record) {
      this.record = record
      this.isComplete = false
      this.scale = this.newScale()
    }

    this.setMoment(time)
  }

  private setMoment(time: number): void {
    this.at = Math.max(0, Math.min(time, this.duration))
  }

  /** Simulates the whole run, and shows its end. */
  async goToEnd(): Promise<void> {
    const { record } = this
    const isStillWanted = await this.simulateTo(record, Infinity)
    if (!isStillWanted) return

    await record.finish()
    this.isComplete = true
    this.scale = this.newScale()
    this.at = record.now
  }

  /** Goes to the next or previous visible moment. With `keyEventsOnly`, only events with a headline count. */
  async step(direction: 1 | -1, keyEventsOnly = false): Promise<void> {
    const { record, at } = this
    // This is a function because the recording gains moments while it is simulated.
    const moments = (): readonly number[] => (keyEventsOnly ? keyEventTimes(record) : visibleMoments(record))
    if (direction < 0) return this.goTo(moments().findLast((moment) => moment < at - epsilon) ?? 0)

    // Simulate until there is a next moment. If none comes within the limit, go as far as the simulation got.
    const nextMoment = (): number | undefined => moments().find((moment) => moment > at + epsilon)
    const isStillWanted = await this.simulateTo(record, at + stepMaxMs, () => nextMoment() !== undefined)
    if (isStillWanted) await this.goTo(nextMoment() ?? Math.min(record.now, at + stepMaxMs))
  }

  /** When the run reaches the goal of its challenge, if it does. */
  get goalTime(): number | undefined {
    return this.findGoal?.(this.record)
  }

  /**
   * Takes the place of `tick` for a student who prefers reduced motion. It jumps to the next visible moment, but pauses
   * wherever animated playback would.
   */
  async skip(): Promise<void> {
    const { at } = this
    await this.step(1)
    this.pauseIfStopWasPassed(at)
  }

  /**
   * Playback has just moved from `from` to `this.at`. If it has passed a moment that the student must not miss, this
   * goes back there and pauses. Such stops are the challenge's goal, damage such as a lost write, and the run's end.
   */
  private pauseIfStopWasPassed(from: number): void {
    const { story, isOver, now } = this.record
    const damageTimes = story.filter(({ isDamage }) => isDamage === true).map(timeOf)
    const laterStops = [this.goalTime ?? Infinity, ...damageTimes].filter((time) => time > from)
    const endOfRun = isOver ? now : Infinity
    const nextStop = Math.min(endOfRun, ...laterStops)
    if (nextStop > this.at) return

    this.at = nextStop
    this.isPlaying = false
  }

  /** Plays for `passedMs` of real time. The page calls this for each animation frame. */
  tick(passedMs: number): void {
    if (this.seek !== undefined) return

    const { at, scale, speed, record } = this
    const { typicalLatency } = record

    // Hurry through quiet periods. A complete run does not need that, because its timeline has folded them.
    const shouldHurry = !this.isComplete && isQuiet(record, at, at + 2 * typicalLatency)
    const targetSpeed = shouldHurry ? speed * quietSpeedUp : speed
    this.easedSpeed += (targetSpeed - this.easedSpeed) * Math.min(1, passedMs / speedEasingMs)

    // Playback moves along the timeline in pixels, and not in time, so that it passes a folded period quickly.
    const simulatedMs = (passedMs * this.easedSpeed * typicalLatency) / messagePlayingMs
    const pixels = simulatedMs * scale.density
    const time = scale.time(scale.x(at) + pixels)

    record.advance(time + lookaheadMs)
    this.setMoment(time)
    this.pauseIfStopWasPassed(at)
  }

  /** The time at which a student's move enters the plan: the current moment, rounded up to 0.1 ms for short links. */
  get editTime(): number {
    return Math.ceil(this.at * 10) / 10
  }

  /** Simulates a changed plan from its start. Runs are deterministic, so the part before the change is the same. */
  async replay(plan: SwitchedPlan, at: number): Promise<void> {
    if (this.begin !== undefined) await this.showRecord(this.begin(plan), at)
  }

  zoomBy(steps: number): void {
    this.zoomLevel = Math.max(0, Math.min(zoomFactors.length - 1, this.zoomLevel + steps))
    this.scale = this.newScale()
  }

  /** Returns a replay file of the run so far, or of the whole run if it is complete. */
  async artefact(): Promise<string> {
    const { record, isComplete, at } = this
    if (isComplete || record.plan === undefined || this.begin === undefined) return record.artefact()

    // The recording reaches beyond the moment that is shown. So simulate a copy of the run that ends at that moment.
    const shortened = this.begin({ ...until(record.plan, at), duration: Math.max(1, at) })
    await simulateInSlices({ record: shortened, to: Infinity, from: 0 }, /* isWanted */ () => true)
    await shortened.finish()
    return shortened.artefact()
  }
}
