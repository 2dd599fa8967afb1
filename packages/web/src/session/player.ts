import type { Picture } from '../pictures/picture.ts'
import type { Record } from '../recording/recorder.ts'
import type { Recorded } from '../recording/recording.ts'
import type { SwitchedPlan } from '../recording/rule-switch.ts'
import { timeOf } from '../recording/sorted.ts'
import { until } from './edits.ts'
import type { StartedRun } from './runs.ts'
import { Scale } from './scale.ts'
import { simulateInSlices, type Seek } from './slices.ts'

/** The simulation stays this many milliseconds ahead of the picture, so that the timeline can show what comes next. */
const ahead = 120
/** A typical message's width on the timeline, in pixels. */
const messageWidth = 30
/** A typical message's playing time, in real milliseconds. */
const messageTime = 250
/** The speed-up while nothing visible happens. */
const quietSpeed = 4
/** The longest step, in simulated milliseconds. */
const stepMax = 5000
/** The zoom levels of the timeline, as factors of `messageWidth`. */
const zooms = [0.3, 0.45, 0.7, 1, 1.25, 1.8, 2.7, 4]
/** Moments that are closer than this count as the same. */
const epsilon = 1e-6

/** Returns the time at which a run reaches the goal of its challenge, or undefined if it has not so far. */
type FindGoal = (record: Recorded) => number | undefined

/**
 * A run in free play, and the moment that is shown. The page calls it to play, step and rewind. Going back is a lookup
 * in the recording. Going forward simulates as far as needed, in slices, and a newer request supersedes an older one.
 */
export class Player {
  /** What has been simulated so far. It may extend beyond the moment that is shown. */
  record: Recorded
  /** The moment that is shown, in simulated time. */
  at = 0
  isPlaying = false
  speed = 1
  readonly picture: Picture
  scale: Scale
  /** Whether the whole run has been simulated. Its long quiet periods are then drawn short on the timeline (folded). */
  isComplete: boolean
  /** Starts recording another plan of this protocol. Undefined if the run cannot be changed. */
  readonly begin: Record | undefined
  /** Set while the latest request is being simulated. Until then, the page shows the previous moment. */
  seek: Seek | undefined
  /** An index into `zooms`. */
  private zoom = 4
  /** The current speed, which eases toward the wanted one. */
  private rate = 1
  private readonly findGoal: FindGoal | undefined

  constructor({ record, picture, begin }: StartedRun, findGoal?: FindGoal) {
    this.findGoal = findGoal
    this.picture = picture
    this.begin = begin
    this.record = record
    this.isComplete = begin === undefined
    this.scale = this.newScale()
  }

  private newScale(): Scale {
    const density = ((zooms[this.zoom] ?? 1) * messageWidth) / this.record.typicalLatency
    return new Scale(density, this.isComplete ? momentsOf(this.record) : [])
  }

  /** Where the slider ends. While a run is incomplete, it covers what is simulated, and at least 4 seconds. */
  get end(): number {
    return this.isComplete ? this.record.now : Math.min(this.duration, Math.max(4000, this.record.now))
  }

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

  async goTo(time: number): Promise<void> {
    await this.showRecord(this.seek?.record ?? this.record, time)
  }

  /** Shows a moment of the current run, or of a new one that replaces it. */
  private async showRecord(record: Recorded, time: number): Promise<void> {
    if (!(await this.simulateTo(record, time + ahead))) return

    if (record !== this.record) {
      this.record = record
      this.isComplete = false
      this.scale = this.newScale()
    }

    this.show(time)
  }

  private show(time: number): void {
    this.at = Math.max(0, Math.min(time, this.duration))
  }

  /** Simulates the whole run, and shows its end. */
  async goToEnd(): Promise<void> {
    const { record } = this
    if (!(await this.simulateTo(record, Infinity))) return

    await record.finish()
    this.isComplete = true
    this.scale = this.newScale()
    this.at = record.now
  }

  /** Goes to the next or previous visible moment. With `keyEventsOnly`, only key events count. */
  async step(direction: 1 | -1, keyEventsOnly = false): Promise<void> {
    const { record, at } = this
    const moments = (): readonly number[] => (keyEventsOnly ? keyEventTimes(record) : momentsOf(record))
    if (direction < 0) return this.goTo(moments().findLast((moment) => moment < at - epsilon) ?? 0)

    const next = (): number | undefined => moments().find((moment) => moment > at + epsilon)
    const isStillWanted = await this.simulateTo(record, at + stepMax, () => next() !== undefined)
    if (isStillWanted) await this.goTo(next() ?? Math.min(record.now, at + stepMax))
  }

  /** When the run reaches the goal of its challenge, if it does. */
  get goalTime(): number | undefined {
    return this.findGoal?.(this.record)
  }

  /** Plays up to the next visible moment, without animation. */
  async skip(): Promise<void> {
    const { at } = this
    await this.step(1)
    this.pauseAtResult(at)
  }

  /** Pauses at the end of the run, or if playback has just passed the goal or some damage. */
  private pauseAtResult(from: number): void {
    const { story, isOver, now } = this.record
    const damageTimes = story.filter(({ isDamage }) => isDamage === true).map(timeOf)
    const results = [this.goalTime ?? Infinity, ...damageTimes]
    const next = Math.min(isOver ? now : Infinity, ...results.filter((time) => time > from))
    if (next > this.at) return

    this.at = next
    this.isPlaying = false
  }

  /** Advances the run by `passed` real milliseconds. */
  tick(passed: number): void {
    if (this.seek !== undefined) return

    const { at, scale, speed, record } = this
    const { typicalLatency } = record

    const wanted = !this.isComplete && this.isQuiet(at, at + 2 * typicalLatency) ? speed * quietSpeed : speed
    // Close the gap to the wanted speed over about 200 real milliseconds.
    this.rate += (wanted - this.rate) * Math.min(1, passed / 200)

    // Playback moves along the timeline in pixels, so that it passes a folded period quickly.
    const pixels = ((passed * this.rate * typicalLatency) / messageTime) * scale.density
    const time = scale.time(scale.x(at) + pixels)
    record.advance(time + ahead)
    this.show(time)
    this.pauseAtResult(at)
  }

  /** Whether nothing but heartbeats and housekeeping happens in a period. Only the latest messages and events count. */
  private isQuiet(from: number, to: number): boolean {
    const { messages, story } = this.record
    const isBusy = messages.slice(-500).some(({ kind, sent, arrives = sent }) => {
      return kind !== 'beat' && kind !== 'other' && sent < to && arrives > from
    })
    if (isBusy) return false

    return !story.slice(-20).some(({ at }) => at > from - this.record.typicalLatency && at < to)
  }

  /** The time that an edit gets in the plan: the current moment, rounded up to keep links short. */
  get editTime(): number {
    return Math.ceil(this.at * 10) / 10
  }

  /** Simulates a changed plan from its start. Runs are deterministic, so the part before the change is the same. */
  async replay(plan: SwitchedPlan, at: number): Promise<void> {
    if (this.begin !== undefined) await this.showRecord(this.begin(plan), at)
  }

  zoomBy(steps: number): void {
    this.zoom = Math.max(0, Math.min(zooms.length - 1, this.zoom + steps))
    this.scale = this.newScale()
  }

  /** Returns a replay file of the run so far, or of the whole run if it is complete. */
  async artefact(): Promise<string> {
    const { record, isComplete, at } = this
    if (isComplete || record.plan === undefined || this.begin === undefined) return record.artefact()

    const ended = this.begin({ ...until(record.plan, at), duration: Math.max(1, at) })
    await simulateInSlices({ record: ended, to: Infinity, from: 0 }, () => true)
    await ended.finish()
    return ended.artefact()
  }
}

/** The times at which something visible happens, in order: messages, client requests and events. */
function momentsOf({ messages, calls, story }: Recorded): readonly number[] {
  const moments = story.map(timeOf)
  for (const { kind, sent, arrives = sent } of messages)
    if (kind !== 'beat' && kind !== 'other') moments.push(sent, arrives)
  for (const { at, ended } of calls) moments.push(at, ended?.at ?? at)
  return moments.toSorted((a, b) => a - b)
}

/** The times of the key events. */
function keyEventTimes({ story }: Recorded): readonly number[] {
  return story.filter(({ isKeyEvent }) => isKeyEvent === true).map(timeOf)
}
