import type { NodeId } from 'synod/internal/core'
import { ArtefactUnreadable, writeArtefact } from 'synod/internal/simulator'
import type { Message } from '../recording/message.ts'
import { rulesOff, type SwitchedPlan } from '../recording/rule-switch.ts'
import type { Edit } from './actions.ts'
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
  /** The name of the lesson, and of its variant. */
  readonly lesson?: string
  readonly variant?: string | undefined
  /** The protocol rules that were already off when the run was opened, as opposed to those the student switched off. */
  readonly omitted: readonly string[]
  readonly challenge?: Challenge
  /** Set if the run shows the challenge's solution. */
  readonly solution?: readonly ShownMove[]
}

/** The run as it was before one of the student's moves. Undo returns to it. */
interface Version {
  readonly plan: SwitchedPlan
  readonly at: number
}

/** A run with the student's moves. The browser's history stores it, so that it survives a reload and Back. */
export interface Work extends Version {
  /** The URL fragment of the run before the moves. */
  readonly hash: string
  readonly versions: readonly Version[]
}

/**
 * The state of the page: a lesson (`reading`), free play (`player`), or, with neither, the front page. The views read
 * its fields and call its methods, and main.tsx calls `open` whenever the URL changes.
 *
 * Opening anything is asynchronous, and the student may navigate again meanwhile. Each request therefore carries an
 * `isWanted` function, and changes the page only if no later request has begun.
 */
export class Session {
  reading: Reading | undefined
  player: Player | undefined
  origin: Origin = { title: '', omitted: [] }
  /** The member in the inspector, which actions apply to. */
  selected: NodeId = ''
  /** The message in the inspector. It belongs to the current record. */
  opened: Message | undefined
  /** A message for the student, such as why a link cannot be opened. */
  notice = ''
  isHelpOpen = false
  /** Whether another address is being opened. The previous page stays until then. */
  isLoading = false
  /** The lesson or run that is being loaded. */
  private opening: Reading | Player | undefined
  /** The undo stack, oldest first. */
  private readonly versions: Version[] = []
  /** The URL fragment that opened the run. Undefined for a file, which may have changed by the next visit. */
  private hash: string | undefined
  private readonly keep: ((work: Work | undefined) => void) | undefined
  /** Counts requests, because a later one may finish loading before an earlier one. */
  private requests = 0

  /** `keep` is called whenever the student's moves have changed. */
  constructor(keep?: (work: Work | undefined) => void) {
    this.keep = keep
  }

  /**
   * Shows the page that a URL fragment names. `load` fetches the run that `synod play FILE` serves. `work` restores the
   * student's moves from the browser's history. A failure leads to the front page, with a notice.
   */
  async open(hash: string, load: () => Promise<string>, work?: Work): Promise<void> {
    const isWanted = this.newRequest()
    const start = work?.hash ?? hash
    this.isLoading = true

    try {
      const address = await readAddress(start)
      await this.openAddress(address, load, isWanted)
      if (!isWanted()) return

      if (address.type !== 'file') this.hash = start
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

  /** Undefined if the run cannot be changed, or has no address. */
  get work(): Work | undefined {
    const { hash, player, versions } = this
    if (hash === undefined || player?.begin === undefined || player.plan === undefined) return undefined
    return { hash, plan: player.plan, at: player.at, versions: [...versions] }
  }

  /** Opens a replay file at its end. Throws an error that says why it cannot. */
  async openArtefact(text: string, file = 'run.json'): Promise<void> {
    const isWanted = this.newRequest()
    await this.showFile(await beginFile(file, text), isWanted)
  }

  /** Supersedes all earlier requests. Returns a function that tells whether this one is still the latest. */
  private newRequest(): () => boolean {
    const request = ++this.requests
    this.isLoading = false
    return () => request === this.requests
  }

  private clear(): void {
    this.reading = undefined
    this.player = undefined
    this.opening = undefined
    this.opened = undefined
    this.hash = undefined
    this.notice = ''
    this.versions.length = 0
  }

  private async openAddress(address: Address, load: () => Promise<string>, isWanted: () => boolean): Promise<void> {
    switch (address.type) {
      case 'course':
        this.clear()
        return
      case 'lesson':
        return this.showLesson(address.name, address.page, isWanted)
      case 'scenario': {
        const { name, variant, at } = address
        const lesson = await readLesson(name)
        const origin = { title: lesson.listing.title, lesson: name, variant, omitted: rulesOff(lesson.plan) }
        return this.showRun(await beginLessonRun(lesson, variant), at, origin, isWanted)
      }
      case 'challenge':
        return this.showChallenge(address.name, /* withSolution */ false, isWanted)
      case 'run':
        return this.showRun(await beginArtefact(address.run), address.at, { title: 'Shared run' }, isWanted)
      case 'file':
        return this.showFile(await beginArtefact(await load()), isWanted)
    }
  }

  private async showLesson(name: string, page: number, isWanted: () => boolean): Promise<void> {
    const reading = new Reading(name, await readLesson(name))
    this.opening = reading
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
    this.keep?.(undefined)
    const isWanted = this.newRequest()
    await this.showChallenge(lesson, withSolution, isWanted)
    if (isWanted() && !withSolution) this.hash = challengeLink(lesson)
  }

  private async showChallenge(name: string, withSolution: boolean, isWanted: () => boolean): Promise<void> {
    const lesson = await readLesson(name)
    const { challenge, listing } = lesson
    const started = await beginLessonRun(lesson, challenge.run)

    // The student's moves replace whatever the lesson's plan does after the challenge starts.
    const { plan } = started.record
    const record = (plan && started.begin?.(until(plan, challenge.at))) ?? started.record
    const origin = { title: listing.title, lesson: name, challenge, omitted: rulesOff(lesson.plan) }
    if (!withSolution) return this.showRun({ ...started, record }, challenge.at, origin, isWanted)

    // The solution's moves are made in a hidden player. The resulting run is then played from the challenge's start.
    const solver = new Player({ ...started, record })
    this.opening = solver
    const solution = await playSolution(challenge, solver)

    await this.showRun({ ...started, record: solver.record }, challenge.at, { ...origin, solution }, isWanted)
    if (isWanted() && this.player !== undefined) this.player.isPlaying = true
  }

  private async showFile(started: StartedRun, isWanted: () => boolean): Promise<void> {
    await this.showRun(started, 'end', { title: 'Replay file' }, isWanted)
    const hasDiverged = started.trace !== undefined && started.trace !== started.record.trace
    if (isWanted() && hasDiverged)
      this.notice = 'This replay differs from the recorded run. The file was edited, or written by another version.'
  }

  private async showRun(
    started: StartedRun,
    at: number | 'end',
    origin: Partial<Origin> & Pick<Origin, 'title'>,
    isWanted: () => boolean,
  ): Promise<void> {
    if (!isWanted()) return

    const player = new Player(started, (record) => origin.challenge && goalTime(origin.challenge, record))
    this.opening = player
    await (at === 'end' ? player.goToEnd() : player.goTo(at))
    if (!isWanted()) return

    this.clear()
    this.player = player
    this.origin = { omitted: rulesOff(started.record.plan), ...origin }
    this.selected = started.record.members[0] ?? ''
  }

  /** Set while a run is being simulated up to the requested moment. */
  get seek(): Seek | undefined {
    return (this.opening ?? this.player)?.seek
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
    // After a request, move ahead by a third of a message's latency. Its first messages are then visibly on their way,
    // and can still be dropped.
    const wait = edit.isRequest === true ? player.record.typicalLatency / 3 : 0
    await this.replay(player, edit.apply(plan), player.editTime + wait)
  }

  async undo(): Promise<void> {
    const version = this.versions.pop()
    this.notice = ''
    if (version !== undefined && this.player !== undefined) await this.replay(this.player, version.plan, version.at)
  }

  private async replay(player: Player, plan: SwitchedPlan, at: number): Promise<void> {
    await player.replay(plan, at)
    if (player !== this.player) return

    if (!this.isLoading) this.keep?.(this.work)

    // The replay has made a new record, so find the opened message and the selected member in it.
    const { members, messages } = player.record
    const { opened } = this
    this.opened =
      opened &&
      messages.find(
        ({ from, to, number, sent }) =>
          from === opened.from && to === opened.to && number === opened.number && sent === opened.sent,
      )
    if (!members.includes(this.selected)) this.selected = members[0] ?? ''
  }

  /** The number of edits that have not been undone. */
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

    const { lesson, variant, challenge } = this.origin
    if (lesson !== undefined && challenge === undefined && this.moves === 0)
      return scenarioLink(lesson, player.at, variant)

    // The plan alone reproduces a simulated run. A run without one is shared as its whole replay file.
    const { plan } = player.record
    const run = plan === undefined ? await player.artefact() : writeArtefact({ plan, violation: undefined, trace: '' })
    const link = await runLink(run, player.at)
    return link.length > linkMax ? undefined : link
  }

  /** The run so far as a replay file for `synod simulate --artefact` or `synod explore --artefact`. */
  async save(): Promise<string> {
    const { player } = this
    if (player === undefined) throw new Error('There is no run to save')
    return player.artefact()
  }
}

/** Turns an error into a notice for the student. */
export function messageOf(error: unknown): string {
  const text = error instanceof Error ? error.message : String(error)
  // Only its message identifies a failed import. The browser may not fetch that module again until a reload.
  if (/dynamically imported module|Importing a module script/.test(text))
    return 'Part of the playground could not be loaded. Check that its server is reachable, and reload the page.'
  return error instanceof ArtefactUnreadable ? `This run cannot be opened: ${text}` : text
}
