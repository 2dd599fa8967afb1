import type { NodeId } from 'synod/internal/core'
import { ArtefactUnreadable, writeArtefact } from 'synod/internal/simulator'
import type { Message } from '../recording/message.ts'
import type { Recorded } from '../recording/recording.ts'
import { rulesOff, type SwitchedPlan } from '../recording/rule-switch.ts'
import type { Edit } from './moves.ts'
import { goalTime, objectionTo, playSolution, type ShownMove } from './challenge.ts'
import { readLesson } from './course.ts'
import { until } from './edits.ts'
import type { Challenge } from './lesson.ts'
import { challengeLink, linkMax, readAddress, runLink, scenarioLink, type Address } from './link.ts'
import type { Seek } from './slices.ts'
import { Player } from './player.ts'
import { Reading } from './reading.ts'
import { beginArtefact, beginFile, beginLessonRun, type StartedRun } from './runs.ts'

/** Where a run in free play comes from. */
interface Origin {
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

/**
 * One version of a run: its plan, and the moment that is shown. A plan is the run's script of faults and client
 * requests. Each of the student's moves (an `Edit`) changes the plan, and so makes a new version.
 */
interface Version {
  readonly plan: SwitchedPlan
  readonly at: number
}

/** A run with the student's moves. The browser's history stores it, so that it survives a reload and Back. */
export interface Work extends Version {
  /** The URL fragment of the run before the moves. */
  readonly hash: string
  /** The undo stack, oldest first. */
  readonly versions: readonly Version[]
}

/**
 * The state of the playground's page. It shows one of three things: a lesson (`reading` is set), a run that the student
 * can play and change (free play, `player` is set), or the front page (neither is set). The views read the session's
 * fields and call its methods, and main.tsx calls `open` whenever the URL changes.
 *
 * Opening anything is asynchronous, and the student may navigate again meanwhile. Each navigation therefore carries an
 * `isWanted` function, and changes the page only if no later navigation has begun.
 */
export class Session {
  reading: Reading | undefined
  player: Player | undefined
  origin: Origin = { title: '', omitted: [] }
  /** The member in the inspector, which actions apply to. */
  selected: NodeId = ''
  /** The message in the inspector. It belongs to the player's current recording. */
  opened: Message | undefined
  /** A message for the student, such as why a link cannot be opened. */
  notice = ''
  isHelpOpen = false
  /** Whether another address is being opened. The previous page stays until then. */
  isLoading = false
  /** The lesson or run that is being simulated before it is shown. The progress bar follows it. */
  private beingLoaded: Reading | Player | undefined
  /** The undo stack: the run as it was before each of the student's moves, oldest first. */
  private readonly versions: Version[] = []
  /** The URL fragment that opened the run. Undefined for a file, which may have changed by the next visit. */
  private hash: string | undefined
  private readonly saveWork: ((work: Work | undefined) => void) | undefined
  /** Counts navigations, because a later one may finish loading before an earlier one. */
  private navigationCount = 0

  /** `saveWork` is called whenever the student's moves have changed, to store them in the browser's history. */
  constructor(saveWork?: (work: Work | undefined) => void) {
    this.saveWork = saveWork
  }

  /**
   * Shows the page that a URL fragment names. A failure leads to the front page, with a notice.
   *
   * `fetchServedRun` fetches the run that `synod play FILE` serves, in case the fragment asks for that. `work` comes
   * from the browser's history. If it is given, its run is opened instead, and the student's moves are restored.
   */
  async open(hash: string, fetchServedRun: () => Promise<string>, work?: Work): Promise<void> {
    const isWanted = this.beginNavigation()
    const originalHash = work?.hash ?? hash
    this.isLoading = true

    try {
      const address = await readAddress(originalHash)
      await this.openAddress(address, fetchServedRun, isWanted)
      if (!isWanted()) return

      if (address.type !== 'file') this.hash = originalHash
      if (work !== undefined) {
        this.versions.push(...work.versions)
        await this.player?.replay(work.plan, work.at)
      }
    } catch (error) {
      if (!isWanted()) return
      this.clear()
      this.notice = messageOf(error)
    }

    if (isWanted()) this.isLoading = false
  }

  /** What the browser's history needs to restore the run. Undefined if the run cannot be changed, or has no address. */
  get work(): Work | undefined {
    const { hash, player, versions } = this
    // A player has `begin`, which starts its protocol with another plan, only if its run can be changed.
    if (hash === undefined || player?.begin === undefined || player.plan === undefined) return undefined
    return { hash, plan: player.plan, at: player.at, versions: [...versions] }
  }

  /** Opens a replay file at its end. Throws an error that says why it cannot. */
  async openArtefact(text: string, file = 'run.json'): Promise<void> {
    const isWanted = this.beginNavigation()
    await this.showFile(await beginFile(file, text), isWanted)
  }

  /** Supersedes all earlier navigations. Returns a function that tells whether this one is still the latest. */
  private beginNavigation(): () => boolean {
    const navigation = ++this.navigationCount
    // Any address that was being opened is abandoned now.
    this.isLoading = false
    return () => navigation === this.navigationCount
  }

  private clear(): void {
    this.reading = undefined
    this.player = undefined
    this.beingLoaded = undefined
    this.opened = undefined
    this.hash = undefined
    this.notice = ''
    this.versions.length = 0
  }

  private async openAddress(
    address: Address,
    fetchServedRun: () => Promise<string>,
    isWanted: () => boolean,
  ): Promise<void> {
    switch (address.type) {
      case 'course':
        this.clear()
        return
      case 'lesson':
        return this.showLesson(address.name, address.page, isWanted)
      // Free play on a lesson's run.
      case 'scenario': {
        const { name, variant, at } = address
        const lesson = await readLesson(name)
        const origin = { title: lesson.listing.title, lesson: name, variant, omitted: rulesOff(lesson.plan) }
        const started = await beginLessonRun(lesson, variant)
        return this.showRun(started, at, origin, isWanted)
      }
      case 'challenge':
        return this.showChallenge(address.name, /* withSolution */ false, isWanted)
      // The link itself contains a replay file.
      case 'run': {
        const started = await beginArtefact(address.run)
        return this.showRun(started, address.at, { title: 'Shared run' }, isWanted)
      }
      case 'file': {
        const replayFile = await fetchServedRun()
        const started = await beginArtefact(replayFile)
        return this.showFile(started, isWanted)
      }
    }
  }

  private async showLesson(name: string, page: number, isWanted: () => boolean): Promise<void> {
    const reading = new Reading(name, await readLesson(name))
    this.beingLoaded = reading
    await reading.load(isWanted)
    if (!isWanted()) return

    this.clear()
    reading.turnTo(page)
    this.reading = reading
  }

  /** Starts the current challenge again: for another attempt, or to play its solution. */
  async restartChallenge(withSolution: boolean): Promise<void> {
    const { lesson } = this.origin
    if (lesson === undefined) return

    // The moves of the previous attempt must not come back after a reload.
    this.saveWork?.(undefined)
    const isWanted = this.beginNavigation()
    await this.showChallenge(lesson, withSolution, isWanted)
    if (isWanted() && !withSolution) this.hash = challengeLink(lesson)
  }

  private async showChallenge(name: string, withSolution: boolean, isWanted: () => boolean): Promise<void> {
    const lesson = await readLesson(name)
    const { challenge, listing } = lesson
    const started = await beginLessonRun(lesson, challenge.run)

    // The student's moves replace whatever the lesson's plan does after the challenge starts. So start the run again,
    // with its plan cut off there. A run that cannot be changed lacks `plan` or `begin`, and is used as it is.
    const { plan } = started.record
    const shortenedRecord = plan && started.begin?.(until(plan, challenge.at))
    const record = shortenedRecord ?? started.record

    const origin = { title: listing.title, lesson: name, challenge, omitted: rulesOff(lesson.plan) }
    if (!withSolution) return this.showRun({ ...started, record }, challenge.at, origin, isWanted)

    // The solution's moves are made in a hidden player. The resulting run is then played from the challenge's start.
    const solver = new Player({ ...started, record })
    this.beingLoaded = solver
    const solution = await playSolution(challenge, solver)

    await this.showRun({ ...started, record: solver.record }, challenge.at, { ...origin, solution }, isWanted)
    if (isWanted() && this.player !== undefined) this.player.isPlaying = true
  }

  private async showFile(started: StartedRun, isWanted: () => boolean): Promise<void> {
    await this.showRun(started, 'end', { title: 'Replay file' }, isWanted)

    // A trace is the hash of all events of a run. `started.trace` comes from the file, and the other from the replay.
    const hasDiverged = started.trace !== undefined && started.trace !== started.record.trace
    if (isWanted() && hasDiverged)
      this.notice = 'This replay differs from the recorded run. The file was edited, or written by another version.'
  }

  /** Simulates a run up to a moment, and then shows it in free play. */
  private async showRun(
    started: StartedRun,
    at: number | 'end',
    origin: Partial<Origin> & Pick<Origin, 'title'>,
    isWanted: () => boolean,
  ): Promise<void> {
    if (!isWanted()) return

    const findGoal = (record: Recorded): number | undefined => origin.challenge && goalTime(origin.challenge, record)
    const player = new Player(started, findGoal)
    this.beingLoaded = player
    await (at === 'end' ? player.goToEnd() : player.goTo(at))
    if (!isWanted()) return

    this.clear()
    this.player = player
    this.origin = { omitted: rulesOff(started.record.plan), ...origin }
    this.selected = started.record.members[0] ?? ''
  }

  /** Set while a run is being simulated up to the requested moment. */
  get seek(): Seek | undefined {
    return (this.beingLoaded ?? this.player)?.seek
  }

  /** Says why the challenge forbids an edit. Undefined if it is allowed. */
  objectionTo({ action, target }: Edit): string | undefined {
    const { challenge, solution } = this.origin
    if (challenge === undefined || this.player === undefined) return undefined
    if (solution !== undefined) return 'This is the solution. Start over to make your own moves.'
    return objectionTo(challenge, [this.player.editTime, action, target])
  }

  /** Changes the run at the current moment, unless the challenge forbids it. */
  async edit(edit: Edit): Promise<void> {
    const { player } = this
    const plan = player?.plan
    if (player === undefined || plan === undefined) return

    this.notice = this.objectionTo(edit) ?? ''
    if (this.notice !== '') return

    this.versions.push({ plan, at: player.at })

    // If the move sends a client's request, also go ahead by a third of a message's latency. The first messages are
    // then visibly on their way, and can still be dropped.
    const skippedMs = edit.isRequest === true ? player.record.typicalLatency / 3 : 0
    await this.replay(player, edit.apply(plan), player.editTime + skippedMs)
  }

  async undo(): Promise<void> {
    const version = this.versions.pop()
    this.notice = ''
    if (version !== undefined && this.player !== undefined) await this.replay(this.player, version.plan, version.at)
  }

  /** Replaces the run with that of another plan, and shows the moment `at`. */
  private async replay(player: Player, plan: SwitchedPlan, at: number): Promise<void> {
    await player.replay(plan, at)

    // The student may have navigated away meanwhile. If another page is still loading, the current entry of the
    // browser's history already belongs to that page, and must not get these moves.
    if (player !== this.player) return
    if (!this.isLoading) this.saveWork?.(this.work)

    // The replay has made a new record, so find the opened message and the selected member in it.
    const { members, messages } = player.record
    const { opened } = this
    this.opened = opened && messages.find((message) => isSameMessage(message, opened))
    if (!members.includes(this.selected)) this.selected = members[0] ?? ''
  }

  /** The number of the student's moves that have not been undone. */
  get moves(): number {
    return this.versions.length
  }

  /** Whether the student's own moves have reached the challenge's goal by the current moment. */
  get isSolved(): boolean {
    const { player } = this
    return player !== undefined && this.moves > 0 && (player.goalTime ?? Infinity) <= player.at
  }

  /** A URL fragment that shows the same run and moment. Undefined if it would be too long. */
  async link(): Promise<string | undefined> {
    const { player } = this
    if (player === undefined) return undefined

    // A lesson's unchanged run needs only a short link, with the lesson's name.
    const { lesson, variant, challenge } = this.origin
    if (lesson !== undefined && challenge === undefined && this.moves === 0)
      return scenarioLink(lesson, player.at, variant)

    // The plan alone reproduces a simulated run, so its link omits the results. Any other run is shared as its whole
    // replay file (its artefact).
    const { plan } = player.record
    const replayFile =
      plan === undefined ? await player.artefact() : writeArtefact({ plan, violation: undefined, trace: '' })
    const link = await runLink(replayFile, player.at)
    return link.length > linkMax ? undefined : link
  }

  /** The run so far as a replay file for `synod simulate --artefact` or `synod explore --artefact`. */
  async save(): Promise<string> {
    const { player } = this
    if (player === undefined) throw new Error('There is no run to save')
    return player.artefact()
  }
}

/** Whether two recordings of a run mean the same message. `number` is a message's position among those on its link. */
function isSameMessage(one: Message, other: Message): boolean {
  return one.from === other.from && one.to === other.to && one.number === other.number && one.sent === other.sent
}

/** Turns an error into a notice for the student. */
export function messageOf(error: unknown): string {
  const text = error instanceof Error ? error.message : String(error)

  // A dynamic import that fails has no error class of its own, so it is recognized by the browsers' messages. The
  // browser may not fetch that module again until a reload.
  const isFailedImport = /dynamically imported module|Importing a module script/.test(text)
  if (isFailedImport)
    return 'Part of the playground could not be loaded. Check that its server is reachable, and reload the page.'

  return error instanceof ArtefactUnreadable ? `This run cannot be opened: ${text}` : text
}
