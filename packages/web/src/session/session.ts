import type { NodeId } from 'synod/internal/core'
import { ArtefactUnreadable, writeArtefact } from 'synod/internal/simulator'
import type { Message } from '../recording/message.ts'
import type { SwitchedPlan } from '../recording/rule-switch.ts'
import type { Edit } from './moves.ts'
import { objectionTo } from './challenge.ts'
import { challengeLink, linkMax, readAddress, runLink, scenarioLink } from './link.ts'
import { Navigation, type Origin, type PageUpdates } from './navigation.ts'
import type { Seek } from './slices.ts'
import type { Player } from './player.ts'
import type { Reading } from './reading.ts'
import { beginFile } from './runs.ts'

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
 * A `Navigation` loads each lesson or run. That is asynchronous, and the student may navigate again meanwhile. So after
 * each `await`, the methods here continue only if their navigation is still the latest (`isWanted`).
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
    const navigation = this.beginNavigation()
    const { isWanted } = navigation
    const originalHash = work?.hash ?? hash
    this.isLoading = true

    try {
      const address = await readAddress(originalHash)
      await navigation.openAddress(address, fetchServedRun)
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

  /** Stores the student's moves and the current moment in the browser's history. */
  keepWork(): void {
    // If another page is still loading, the current entry of the history already belongs to that page.
    if (!this.isLoading) this.saveWork?.(this.work)
  }

  /** Opens a replay file at its end. Throws an error that says why it cannot. */
  async openArtefact(text: string, file = 'run.json'): Promise<void> {
    const navigation = this.beginNavigation()
    await navigation.openFile(await beginFile(file, text))
  }

  /** Starts the current challenge again: for another attempt, or to play its solution. */
  async restartChallenge(withSolution: boolean): Promise<void> {
    const { lesson } = this.origin
    if (lesson === undefined) return

    // The moves of the previous attempt must not come back after a reload.
    this.saveWork?.(undefined)
    const navigation = this.beginNavigation()
    await navigation.openChallenge(lesson, withSolution)
    if (navigation.isWanted() && !withSolution) this.hash = challengeLink(lesson)
  }

  /** Supersedes all earlier navigations. */
  private beginNavigation(): Navigation {
    const number = ++this.navigationCount
    // Any address that was being opened is abandoned now.
    this.isLoading = false
    return new Navigation(this.pageUpdates(), () => number === this.navigationCount)
  }

  private pageUpdates(): PageUpdates {
    return {
      showProgressOf: (loading) => {
        this.beingLoaded = loading
      },
      showFrontPage: () => this.clear(),
      showLesson: (reading) => {
        this.clear()
        this.reading = reading
      },
      showRun: (player, origin) => {
        this.clear()
        this.player = player
        this.origin = origin
        this.selected = player.record.members[0] ?? ''
      },
      play: () => {
        if (this.player !== undefined) this.player.isPlaying = true
      },
      showNotice: (text) => {
        this.notice = text
      },
    }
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

    // The student may have navigated away meanwhile.
    if (player !== this.player) return
    this.keepWork()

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

  /** Whether the student has solved the challenge, or is watching its solution. */
  get isExplained(): boolean {
    return this.isSolved || this.origin.solution !== undefined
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
