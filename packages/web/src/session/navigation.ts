import type { Recorded } from '../recording/recording.ts'
import { rulesOff } from '../recording/rule-switch.ts'
import { goalTime, playSolution, type ShownMove } from './challenge.ts'
import { readLesson } from './course.ts'
import { until } from './edits.ts'
import type { Challenge } from './lesson.ts'
import type { Address } from './link.ts'
import { Player } from './player.ts'
import { Reading } from './reading.ts'
import { beginArtefact, beginLessonRun, type StartedRun } from './runs.ts'

// Loads what the student has asked the playground to show: a lesson (a `Reading`), or a run that the student can play
// and change (free play, in a `Player`). A run's plan is its script of faults and client requests, and an artefact is
// a replay file.

/** Where a run in free play comes from. */
export interface Origin {
  readonly title: string
  /** The name of the lesson that the run belongs to. */
  readonly lesson?: string
  /** A lesson may have further runs besides its own, which are called variants. This names the one that is shown. */
  readonly variant?: string | undefined
  /** The protocol rules that were already off when the run was opened, as opposed to those the student switched off. */
  readonly omitted: readonly string[]
  /** Set if the student is working on the lesson's challenge: a goal to reach with certain moves. */
  readonly challenge?: Challenge
  /** Set if the run shows the challenge's solution. */
  readonly solution?: readonly ShownMove[]
}

/** The changes that a navigation can make to the page. */
export interface PageUpdates {
  /** Makes the progress bar follow a lesson or run that is being simulated. */
  showProgressOf(loading: Reading | Player): void
  showFrontPage(): void
  showLesson(reading: Reading): void
  showRun(player: Player, origin: Origin): void
  /** Starts the playback of the run that is shown. */
  play(): void
  showNotice(text: string): void
}

/**
 * One request to open something. Loading is asynchronous, and the student may navigate again meanwhile. So a lesson or
 * run is shown only if `isWanted` still returns true when it is ready.
 */
export class Navigation {
  /** Returns false once a later navigation has begun. */
  readonly isWanted: () => boolean
  private readonly page: PageUpdates

  constructor(page: PageUpdates, isWanted: () => boolean) {
    this.page = page
    this.isWanted = isWanted
  }

  /** `fetchServedRun` fetches the run that `synod play FILE` serves, in case the address asks for that. */
  async openAddress(address: Address, fetchServedRun: () => Promise<string>): Promise<void> {
    switch (address.type) {
      case 'course':
        this.page.showFrontPage()
        return
      case 'lesson':
        return this.openLesson(address.name, address.page)
      // Free play on a lesson's run.
      case 'scenario': {
        const { name, variant, at } = address
        const lesson = await readLesson(name)
        const origin = { title: lesson.listing.title, lesson: name, variant, omitted: rulesOff(lesson.plan) }
        const started = await beginLessonRun(lesson, variant)
        return this.openRun(started, at, origin)
      }
      case 'challenge':
        return this.openChallenge(address.name, /* withSolution */ false)
      // The link itself contains a replay file.
      case 'run': {
        const started = await beginArtefact(address.run)
        return this.openRun(started, address.at, { title: 'Shared run' })
      }
      case 'file': {
        const replayFile = await fetchServedRun()
        const started = await beginArtefact(replayFile)
        return this.openFile(started)
      }
    }
  }

  private async openLesson(name: string, pageNumber: number): Promise<void> {
    const reading = new Reading(name, await readLesson(name))
    this.page.showProgressOf(reading)
    await reading.load(this.isWanted)
    if (!this.isWanted()) return

    reading.turnTo(pageNumber)
    this.page.showLesson(reading)
  }

  /** Opens a lesson's challenge: for the student to attempt, or to play its solution. */
  async openChallenge(name: string, withSolution: boolean): Promise<void> {
    const lesson = await readLesson(name)
    const { challenge, listing } = lesson
    const started = await beginLessonRun(lesson, challenge.run)

    // The student's moves replace whatever the lesson's plan does after the challenge starts. So start the run again,
    // with its plan cut off there. A run that cannot be changed lacks `plan` or `begin`, and is used as it is.
    const { plan } = started.record
    const shortenedRecord = plan && started.begin?.(until(plan, challenge.at))
    const record = shortenedRecord ?? started.record

    const origin = { title: listing.title, lesson: name, challenge, omitted: rulesOff(lesson.plan) }
    if (!withSolution) return this.openRun({ ...started, record }, challenge.at, origin)

    // The solution's moves are made in a hidden player. The resulting run is then played from the challenge's start.
    const solver = new Player({ ...started, record })
    this.page.showProgressOf(solver)
    const solution = await playSolution(challenge, solver)

    await this.openRun({ ...started, record: solver.record }, challenge.at, { ...origin, solution })
    if (this.isWanted()) this.page.play()
  }

  /** Opens the run of a replay file at its end. */
  async openFile(started: StartedRun): Promise<void> {
    await this.openRun(started, 'end', { title: 'Replay file' })

    // A trace is the hash of all events of a run. `started.trace` comes from the file, and the other from the replay.
    const hasDiverged = started.trace !== undefined && started.trace !== started.record.trace
    if (this.isWanted() && hasDiverged)
      this.page.showNotice(
        'This replay differs from the recorded run. The file was edited, or written by another version.',
      )
  }

  /** Simulates a run up to a moment, and then shows it in free play. */
  private async openRun(
    started: StartedRun,
    at: number | 'end',
    origin: Partial<Origin> & Pick<Origin, 'title'>,
  ): Promise<void> {
    if (!this.isWanted()) return

    const findGoal = (record: Recorded): number | undefined => origin.challenge && goalTime(origin.challenge, record)
    const player = new Player(started, findGoal)
    this.page.showProgressOf(player)
    await (at === 'end' ? player.goToEnd() : player.goTo(at))
    if (!this.isWanted()) return

    this.page.showRun(player, { omitted: rulesOff(started.record.plan), ...origin })
  }
}
